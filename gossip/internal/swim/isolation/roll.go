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

// An isolated node would take minutes to notice its isolation, because it probes one member at a time and slows down
// with each failure. So it starts a roll call if it sends a ping after a period without acks, or if most controls of a
// probe were silent. It probes three members; if most are silent, a larger sample; and if fewer than half of its
// members seem reachable, all. It reports the silent members to the core only, and polls them until they answer or are
// declared failed.

const (
	// rollCallSample is how many members are asked to tell whether most answer.
	rollCallSample = 64
	// rollCallers bounds the concurrent pings of a roll call. It is enough to cover 1000 silent members in 10 s.
	rollCallers = 512
	// rollCallPatience is the minimum timeout of a roll call, so that a slow node does not consider itself cut off.
	rollCallPatience = 3 * time.Second
	// doubtEvery is the minimum number of probe intervals between roll calls for silent controls, because a slow node's
	// controls always seem silent.
	doubtEvery = 30
)

// PingSent is called for each outbound ping. It starts a roll call if no ack has arrived recently.
func (c *Contact) PingSent() {
	if c.missesAnswers() {
		c.beginRollCall()
	}
}

func (c *Contact) missesAnswers() bool { return c.unanswered() >= c.probeInterval*3/2 }

// Doubt starts a roll call because most controls of a probe were silent. A node that is cut off with a few others keeps
// getting their acks while it probes suspects, so PingSent would never start one.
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
	case <-c.again: // discard a stale signal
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

// callRoll returns the silent members other than those in known, if fewer than half of all members are reachable.
// Otherwise it returns nil.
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

// awaitAnswers reports the silent members to the core. It then probes a few of them in each interval, and all of them
// once one answers, until all have answered or are declared failed.
func (c *Contact) awaitAnswers(ctx context.Context, silent []membership.Member) {
	c.tellSilent(silent)
	for {
		again := !wait.Unless(ctx, c.again, c.probeInterval)
		if ctx.Err() != nil {
			return
		}
		silent = c.stillHeld(silent)
		if len(silent) == 0 || c.node.Left() {
			return
		}
		if few := random.Some(silent, 3); again || len(c.ask(ctx, few, c.probeTimeout)) < len(few) {
			still := c.ask(ctx, silent, c.patience())
			if ctx.Err() != nil { // the probes were canceled
				return
			}
			call := membership.RollCall{Answering: names(slices.DeleteFunc(silent, func(m membership.Member) bool { return contains(still, m) }))}
			if again { // a repeatedly frozen host is awake too briefly to probe all members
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

// stillHeld returns the members that are still live in memberlist or in the view. While a failure is held back, the
// core must learn if the member answers, and must not get its silence as a new report, which would restart the timer.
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

// ask probes the members with bounded concurrency, and returns those that do not answer within patience. It returns
// none if the node is closing or was paused meanwhile.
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
			if !c.node.Answers(m, max(patience, c.lateness()*3/2)) {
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
