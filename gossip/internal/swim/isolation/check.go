package isolation

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/health"
	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/membership"
)

// The rounds of a mass failure need peers to gossip with, and six suspects. A node without them would take minutes to
// notice that it is cut off, because it probes one member at a time and slows down with each failure (rule 10). So it
// checks if it sends a ping after a period without acks, or if most controls of a probe were silent. It probes three
// members; if most are silent, a larger sample; and while fewer than half of its members seem reachable, the rest in
// batches. A node that gets no answer at all reports the rest before it has asked. It reports the silent members to the
// core only, as a membership.RollCall, and polls them until they answer or are declared failed. All these probes wait
// for the scheduler (rule 13), and none is sent while a round covers all members.
//
// With the profile lan, the check begins after 1.5 s without an answer, and pings 3, 8 and 48 members. Without it, a
// cut-off node would believe itself connected (the trials "isolate" and "five"). A round covers all members once an
// eighth of the cluster, and at least three, are present. The first answer after total silence restarts the timeout of
// rule 10. An isolated node gossips no testimony.

const (
	// sampleSize is how many members are asked with the full timeout.
	sampleSize = 8
	// firstBatch more members are pinged at once, and decide whether this node is in the minority.
	firstBatch = 48
	// batchSize of the rest are pinged at a time, which leaves a part of the budget to others.
	batchSize = 12
	// leastTimeout is the minimum timeout of a check, so that a slow node does not consider itself cut off.
	leastTimeout = 3 * time.Second
	// doubtEvery is the minimum number of probe intervals between checks for silent controls, because a slow node's
	// controls always seem silent.
	doubtEvery = 30
)

// PingSent is called for each outbound ping. It starts a check if no ack has arrived recently.
func (c *Contact) PingSent() {
	c.Probing()
	// memberlist skips a turn now and then, most often in a small cluster. No ack is overdue in such a gap.
	overdue := time.Since(c.began)-time.Duration(c.awaiting.Load()) > c.probeTimeout*3/2
	skippedTurn := !overdue && c.unanswered() < c.probeInterval*5/2
	if c.missesAnswers() && !skippedTurn {
		c.beginCheck()
	}
}

// Probing is called for each routine ping that bypasses memberlist. It starts no check.
func (c *Contact) Probing() { c.awaiting.CompareAndSwap(0, int64(time.Since(c.began))) }

func (c *Contact) missesAnswers() bool { return c.unanswered() >= c.probeInterval*3/2 }

// Doubt starts a check because most controls of a probe were silent. A node that is cut off with a few others keeps
// getting their acks while it probes suspects, so PingSent would never start one.
func (c *Contact) Doubt() {
	now, before := time.Since(c.began), c.doubted.Load()
	if (before == 0 || now-time.Duration(before) >= doubtEvery*c.probeInterval) && c.doubted.CompareAndSwap(before, int64(now)) {
		c.beginCheck()
	}
}

// beginCheck begins one unless one is under way.
func (c *Contact) beginCheck() {
	if c.disabled || !c.checking.CompareAndSwap(false, true) {
		return
	}
	select {
	case <-c.again: // discard a stale signal
	default:
	}
	if !c.node.Go(func(ctx context.Context) {
		defer c.checking.Store(false)
		defer c.answering.Clear()
		if silent := c.findSilent(ctx, nil); len(silent) > 0 {
			c.awaitAnswers(ctx, silent)
		}
	}) {
		c.checking.Store(false)
	}
}

// findSilent reports and returns the silent members other than those in known, while fewer than half of all members
// seem reachable.
func (c *Contact) findSilent(ctx context.Context, known []membership.Member) (reported []membership.Member) {
	if c.rests() {
		return nil
	}
	others := without(c.node.Others(), known)
	members := len(others) + len(known) + 1
	if members < 3 || len(others) == 0 { // of two nodes, none can tell which is cut off
		return nil
	}
	rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	if few := others[:min(len(others), 3)]; 2*len(c.askBriefly(ctx, few)) < len(few) {
		return nil
	}
	for _, m := range others {
		c.answering.Delete(m.Name)
	}
	began, asked := time.Now(), min(len(others), sampleSize)
	silent := c.askSample(ctx, others)
	if asked < len(others) {
		if 2*len(silent) < asked && len(known) == 0 || c.rests() {
			return nil
		}
		batch := others[asked:min(len(others), asked+firstBatch)]
		if len(batch) > batchSize && len(known) == 0 && c.outageIsOver(ctx, silent) {
			return nil
		}
		silent, asked = append(silent, c.ping(ctx, batch)...), asked+len(batch)
	}
	reachable := (asked-len(silent))*len(others)/asked + 1 // with this node
	if 2*reachable >= members || c.rests() {
		return nil
	}
	if len(silent) == asked && c.unanswered() >= time.Since(began) {
		c.tellSilent(others)
		return append(silent, c.verify(ctx, others[asked:])...)
	}
	c.tellSilent(silent)
	return append(silent, c.callRest(ctx, others[asked:])...)
}

// rests reports whether congestion explains the missing answers, or the rounds of a mass failure will.
func (c *Contact) rests() bool { return c.health.Level() >= health.Congested || c.Covered.Load() }

// outageIsOver reports whether members that have just been silent answer again. After a brief outage, that saves a
// large batch of pings when the cluster is busiest.
func (c *Contact) outageIsOver(ctx context.Context, silent []membership.Member) bool {
	few := random.Some(silent, 3)
	return 2*len(c.ask(ctx, few, c.node.AnswersPing, c.probeTimeout/2)) < len(few)
}

// callRest reports and returns the silent ones among the remaining members of a node that is in the minority. The
// sample confirms those that are accused already. It stops when a whole batch answers, because the partition is over.
func (c *Contact) callRest(ctx context.Context, rest []membership.Member) (reported []membership.Member) {
	for len(rest) > 0 && ctx.Err() == nil {
		held := c.node.Others()
		rest = without(rest, without(rest, held))
		accused := without(rest, slices.DeleteFunc(held, func(m membership.Member) bool { return m.State != membership.Alive }))
		c.tellSilent(accused)
		rest = without(rest, accused)
		batch := rest[:min(len(rest), batchSize)]
		silent := c.ping(ctx, batch)
		c.tellSilent(silent)
		reported, rest = slices.Concat(reported, accused, silent), rest[len(batch):]
		if len(silent) == 0 {
			break
		}
	}
	return reported
}

func (c *Contact) patience() time.Duration { return max(leastTimeout, c.probeTimeout) }

// without returns a copy of members that lacks the names in others.
func without(members, others []membership.Member) []membership.Member {
	omit := make(map[string]bool, len(others))
	for _, m := range others {
		omit[m.Name] = true
	}
	return slices.DeleteFunc(slices.Clone(members), func(m membership.Member) bool { return omit[m.Name] })
}

// awaitAnswers probes a few of the silent members in each interval, and all of them once one answers, until all have
// answered or are declared failed.
func (c *Contact) awaitAnswers(ctx context.Context, silent []membership.Member) {
	for {
		again := !wait.Unless(ctx, c.again, c.probeInterval)
		if ctx.Err() != nil {
			return
		}
		silent = c.stillHeld(silent)
		if len(silent) == 0 || c.node.Left() {
			return
		}
		if few := random.Some(silent, 3); again || len(c.askBriefly(ctx, few)) < len(few) {
			silent = c.recall(ctx, silent, again)
		}
		if c.missesAnswers() {
			silent = append(silent, c.findSilent(ctx, silent)...)
		}
	}
}

// recall probes the silent members again, and returns those that still are. With restart it reports them anew, because
// a repeatedly frozen host is awake too briefly to probe all members.
func (c *Contact) recall(ctx context.Context, silent []membership.Member, restart bool) []membership.Member {
	rand.Shuffle(len(silent), func(i, j int) { silent[i], silent[j] = silent[j], silent[i] })
	sample := silent[:min(len(silent), sampleSize)]
	still, rest := c.askSample(ctx, silent), silent[len(sample):]
	answering := without(sample, still)
	if len(still) == 0 { // the partition is over, so only members that were declared failed need proof
		failed := without(rest, slices.DeleteFunc(c.node.Others(), func(m membership.Member) bool { return !c.node.Holds(m.Name) }))
		answering, rest = append(answering, without(rest, failed)...), failed
	}
	call := membership.RollCall{Answering: names(answering)}
	if restart {
		call.Silent = names(slices.Concat(still, rest))
	}
	if ctx.Err() == nil { // canceled probes count as answered
		c.node.Tell(call)
	}
	return append(still, c.verify(ctx, rest)...)
}

// verify pings members that have been reported as silent, and returns those that are.
func (c *Contact) verify(ctx context.Context, rest []membership.Member) (still []membership.Member) {
	for len(rest) > 0 {
		batch := rest[:min(len(rest), batchSize)]
		quiet := c.ping(ctx, batch)
		if ctx.Err() != nil {
			break
		}
		still, rest = append(still, quiet...), c.stillHeld(rest[len(batch):])
		if answering := without(batch, quiet); len(answering) > 0 {
			call := membership.RollCall{Answering: names(answering)}
			if len(quiet) < len(answering) { // the partition is over, so nobody must fail while it waits for its probe
				call.Silent = names(slices.Concat(still, rest))
			}
			c.node.Tell(call)
		}
	}
	return still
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
		_, answered := c.answering.LoadAndDelete(m.Name)
		back := answered || latest > m.Incarnation
		if back {
			refuted = append(refuted, m.Name)
		}
		return back || !up && !c.node.Holds(m.Name)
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

func (c *Contact) askBriefly(ctx context.Context, few []membership.Member) (silent []membership.Member) {
	return c.ask(ctx, few, c.node.AnswersPing, c.probeTimeout)
}

// askSample asks the first sampleSize members. If there are more, it tries only one on every path.
func (c *Contact) askSample(ctx context.Context, members []membership.Member) (silent []membership.Member) {
	answers := func(m membership.Member, patience time.Duration) bool {
		if len(members) > sampleSize && m.Name != members[0].Name {
			return c.node.AnswersPing(m, patience)
		}
		return c.node.Answers(m, patience)
	}
	return c.ask(ctx, members[:min(len(members), sampleSize)], answers, c.patience())
}

// ping follows a sample, which has shown that this node is not merely slow.
func (c *Contact) ping(ctx context.Context, members []membership.Member) (silent []membership.Member) {
	return c.ask(ctx, members, c.node.AnswersPing, 2*c.probeTimeout)
}

// ask probes the members concurrently, and returns those that do not answer within patience. It returns none if the
// node is closing or was paused meanwhile.
func (c *Contact) ask(ctx context.Context, members []membership.Member,
	answers func(membership.Member, time.Duration) bool, patience time.Duration,
) (silent []membership.Member) {
	var (
		mu  sync.Mutex
		all sync.WaitGroup
	)
	for _, m := range members {
		all.Go(func() {
			if c.staysSilent(m, answers, patience) {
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

// staysSilent probes the member, and again if this node has recovered meanwhile. A probe that began in an overload can
// wait a minute for pings that were lost in a partition, and would report that silence long after the healing.
func (c *Contact) staysSilent(m membership.Member, answers func(membership.Member, time.Duration) bool, patience time.Duration) bool {
	for timeout := c.health.State().Timeout(patience); !answers(m, timeout); {
		current := c.health.State().Timeout(patience)
		if 2*current >= timeout {
			return true
		}
		timeout = current
	}
	return false
}
