package isolation

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/membership"
)

// A node that is cut off would take minutes to notice: it probes one member after the other, and more slowly with each that does not answer. So when a
// ping goes out and nobody has answered for a while, or most controls of a look were silent, the node asks three members; if most of them are silent, many; and if fewer than half of those that it holds are
// reachable, all. Who is silent then is told to the core, and to nobody else, and asked until it answers or is given up.

const (
	// rollCallSample is how many members are asked to tell whether most answer.
	rollCallSample = 64
	// rollCallers are the members that are asked at the same time: a thousand silent ones are known within ten seconds.
	rollCallers = 512
	// rollCallPatience is how late answers may come at least: a node that reads late is not cut off.
	rollCallPatience = 3 * time.Second
	// doubtEvery is how many probe intervals pass at least between roll calls for silent controls: those of a node that reads late are silent all the time.
	doubtEvery = 30
)

// PingSent begins a roll call if the last ping was answered by nobody. It runs when another one goes out.
func (c *Contact) PingSent() {
	if c.missesAnswers() {
		c.beginRollCall()
	}
}

func (c *Contact) missesAnswers() bool { return c.unanswered() >= c.probeInterval*3/2 }

// Doubt begins a roll call because most controls of a look were silent. Who is cut off together with a few others pings these again and again
// while it looks at suspects, and never misses answers.
func (c *Contact) Doubt() {
	now, before := time.Since(c.began), c.doubted.Load()
	if (before == 0 || now-time.Duration(before) >= doubtEvery*c.probeInterval) && c.doubted.CompareAndSwap(before, int64(now)) {
		c.beginRollCall()
	}
}

// beginRollCall begins one unless one is under way.
func (c *Contact) beginRollCall() {
	if c.noRollCall || !c.calling.CompareAndSwap(false, true) {
		return
	}
	select {
	case <-c.again: // that was before
	default:
	}
	if !c.node.Go(func(ctx context.Context) {
		defer c.calling.Store(false)
		if silent := c.callRoll(ctx, nil); len(silent) > 0 {
			c.awaitAnswers(ctx, silent)
		}
	}) {
		c.calling.Store(false)
	}
}

// callRoll returns the members beside those known to be silent that do not answer, if fewer than half of all are reachable; else none.
func (c *Contact) callRoll(ctx context.Context, known []membership.Member) (silent []membership.Member) {
	others := c.node.Others()
	missing := len(known)
	others = slices.DeleteFunc(others, func(m membership.Member) bool { return contains(known, m) })
	if len(others)+missing < 2 || len(others) == 0 { // of two nodes, none can tell which is cut off
		return nil
	}
	rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	if few := others[:min(len(others), 3)]; 2*len(c.ask(ctx, few, c.probeTimeout)) < len(few) {
		return nil
	}
	sample := others[:min(len(others), rollCallSample)]
	silent = c.ask(ctx, sample, c.patience())
	reachable := (len(sample)-len(silent))*len(others)/len(sample) + 1 // with this node
	if 2*reachable >= len(others)+missing+1 {
		return nil
	}
	return append(silent, c.ask(ctx, others[len(sample):], c.patience())...)
}

func (c *Contact) patience() time.Duration { return max(rollCallPatience, c.probeTimeout) }

func contains(members []membership.Member, m membership.Member) bool {
	return slices.ContainsFunc(members, func(other membership.Member) bool { return other.Name == m.Name })
}

// awaitAnswers tells the core who is silent, and asks some of them in each probe interval, and all when answers come again, until all have answered or
// are given up.
func (c *Contact) awaitAnswers(ctx context.Context, silent []membership.Member) {
	c.tellSilent(silent)
	for round := 1; ; round++ {
		again := !wait.Unless(ctx, c.again, c.probeInterval)
		if ctx.Err() != nil {
			return
		}
		silent = c.stillHeld(silent)
		if len(silent) == 0 || c.node.Left() {
			return
		}
		patience := c.probeTimeout
		if round%4 == 0 { // this node may read late
			patience = c.patience()
		}
		if few := random.Some(silent, 3); again || len(c.ask(ctx, few, patience)) < len(few) {
			still := c.ask(ctx, silent, c.patience())
			if ctx.Err() != nil { // nobody was waited for
				return
			}
			call := membership.RollCall{Answering: names(slices.DeleteFunc(silent, func(m membership.Member) bool { return contains(still, m) }))}
			if again { // a node that is frozen again and again has no more than a moment, too short to ask all
				call.Silent = names(still)
			}
			c.node.Tell(call)
			silent = still
		}
		if c.missesAnswers() {
			more := c.callRoll(ctx, silent)
			c.tellSilent(more)
			silent = append(silent, more...)
		}
	}
}

// stillHeld are those of the members that the engine holds, or the view: while a failure is held back the core must hear that the member answers, and
// must not hear of its silence as news, which would begin it anew.
func (c *Contact) stillHeld(members []membership.Member) []membership.Member {
	incarnations := make(map[string]uint32)
	for _, m := range c.node.Others() {
		incarnations[m.Name] = m.Incarnation
	}
	// A refutation makes the core forget the silence, so a member that is silent again must be reported again. If the
	// refutation came before the report, the core still waits for an answer, and must be told of this one.
	var refuted []string
	members = slices.DeleteFunc(members, func(m membership.Member) bool {
		latest, up := incarnations[m.Name]
		if latest > m.Incarnation {
			refuted = append(refuted, m.Name)
		}
		return latest > m.Incarnation || !up && !c.node.Holds(m.Name)
	})
	if len(refuted) > 0 {
		c.node.Tell(membership.RollCall{Answering: refuted})
	}
	return members
}

func (c *Contact) tellSilent(silent []membership.Member) {
	if len(silent) > 0 {
		c.node.Tell(membership.RollCall{Silent: names(silent)})
	}
}

func names(members []membership.Member) (names []string) {
	for _, m := range members {
		names = append(names, m.Name)
	}
	return names
}

// ask pings the members, some at a time, and returns those that have not answered, however late, after patience. It returns none when the node is being
// closed, or stood still itself meanwhile.
func (c *Contact) ask(ctx context.Context, members []membership.Member, patience time.Duration) (silent []membership.Member) {
	var (
		mu    sync.Mutex
		all   sync.WaitGroup
		slots = make(chan struct{}, rollCallers)
	)
	for _, m := range members {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			if !c.node.Answers(m, patience) {
				mu.Lock()
				defer mu.Unlock()
				silent = append(silent, m)
			}
		})
	}
	all.Wait()
	if ctx.Err() != nil {
		return nil
	}
	return silent
}
