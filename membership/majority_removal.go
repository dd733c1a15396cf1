package membership

import (
	"cmp"
	"slices"
	"time"
)

// The majority removes a member from the stable view once it has been failed for Config.StableAfter, so that losses do
// not add up (rule 10). The member stays listed as failed. A timer on each node would be unsafe: cut off two of five,
// and move a third across before its timer fires. So a removal has three steps, which no node skips or undoes.
//
//  1. One node proposes it. The member then counts against a side that lacks it, and not for a side that has it. A side
//     that wins like that wins in the former view and in the next, whichever proposals have succeeded.
//  2. It is confirmed once a majority has saved the proposal, and the member no longer counts. Any side that is a
//     majority of the former view now includes a node that knows of the proposal, and tells the others.
//  3. If the member returns, it is admitted like any newcomer.
//
// A proposal is completed even if the member has returned, because no node can rule out that it has been confirmed. So
// a node first checks that a majority answers and can save. Otherwise, full disks would keep members from counting.

// Proposal asks the owner to have this node and the alive members save these removals, and to report that with
// [ProposalSaved]. Confirmed removals are announced in the same way. Without removals, it tests that they can save.
type Proposal struct{ Removals []Removal }

func (Proposal) effect() {}

// ProposalSaved says that this node and the named members have saved the removals of a [Proposal]. The owner must
// first pass on the [Removals] that those members know of.
type ProposalSaved struct {
	Removals []Removal
	By       []string
}

func (in ProposalSaved) input(c *Core) {
	if !c.MajorityWith(in.By) {
		return
	}
	var next []Removal
	for _, e := range in.Removals {
		if e.Step == RemovalProposed && c.removals.latest[e.Member].Removal == e {
			e.Step = RemovalConfirmed
			next = append(next, e)
		}
	}
	c.mergeRemovals(next, RemovalConfirmed)
	if c.AllKnowRemovals() {
		for _, r := range c.removable(c.now - c.cfg.StableAfter) {
			next = append(next, Removal{Member: uint32(r.hash), Epoch: c.removals.epoch + 1, Step: RemovalProposed})
		}
	}
	if len(next) > 0 {
		c.mergeRemovals(next, RemovalConfirmed)
		c.effects = append(c.effects, Proposal{next})
	}
}

const (
	// minView is the size below which no failure shrinks the view, so that any two of three hosts can act.
	minView = 3
	// removalShare is the part of the view that must have failed. Each proposal makes every member write to its disk,
	// which a large cluster that loses a spot instance every few seconds would otherwise do all the time.
	removalShare = 16
)

// support says whether a member takes part in removals. One that does not would count by its former view, and would
// not pass on a proposal. So nothing is removed while the view may include one, even a failed one.
type support uint8

const (
	supportUnknown support = iota // this node has not seen the member run
	supported
	unsupported
)

func supportOf(knowsRemovals bool) support {
	if knowsRemovals {
		return supported
	}
	return unsupported
}

// noteSupport takes another node's word, or that of the last run, for members that this node has not seen running.
func (c *Core) noteSupport(members map[uint32]bool) {
	for _, r := range c.table.rows {
		if r.support == supportUnknown && members[uint32(r.hash)] {
			r.support = supported
			c.touch(r)
		}
	}
}

// KnowsRemovals reports whether the member takes part in removals.
func (c *Core) KnowsRemovals(name string) bool {
	r := c.table.peek(name)
	return r != nil && r.support == supported
}

// AllKnowRemovals reports whether all members that count or run take part in removals. It costs O(n).
func (c *Core) AllKnowRemovals() bool {
	unlisted := len(c.table.unlisted.saved) + c.unlistedMissing() + len(c.stillAwaited(isStable))
	if unlisted > 0 && !c.table.unlisted.knowRemovals {
		return false
	}
	return !slices.ContainsFunc(c.table.rows, func(r *row) bool {
		return (r.stable || r.phase.counts()) && r.support != supported
	})
}

// removable returns the members that have been failed since that time or longer, and that the view can spare, oldest
// first. That includes nominees, which another node may count. It returns none if they are too few for a proposal.
func (c *Core) removable(failedBy time.Duration) (rows []*row) {
	if c.table.counts[Failed]*removalShare < c.heldCount() {
		return nil
	}
	var failed []*row
	for _, r := range c.table.rows {
		mayCount := (r.stable || r.nominee) && r.removal != RemovalProposed
		if mayCount && r.fact.state == Failed && r.phase != phaseProbation && r.fact.since <= failedBy {
			failed = append(failed, r)
		}
	}
	slices.SortStableFunc(failed, func(a, b *row) int { return cmp.Compare(a.fact.since, b.fact.since) })
	view := c.side(isStable) // without the members whose removal is proposed
	for _, r := range failed {
		permanent := !ephemeral(r.fact.tags)
		switch {
		case r.nominee:
		case view.of <= minView, permanent && view.ofPermanent == minPermanent:
			continue
		case permanent:
			view.of--
			view.ofPermanent--
		default:
			view.of--
		}
		rows = append(rows, r)
	}
	if len(rows)*removalShare < view.of {
		return nil
	}
	return rows
}

// scheduleRemoval sets the timer of the next proposal. Members take turns in the order of their names, and a proposal
// makes all others begin their wait again, so that the first one that is able to does the work.
func (c *Core) scheduleRemoval() {
	ready := c.removalReady()
	if ready == never {
		c.removals.due = never
		return
	}
	if c.removals.due != never {
		return
	}
	c.removals.due = max(ready, c.now+1, c.removals.notBefore, c.admission.from)
	for _, r := range c.table.rows {
		if r == c.self {
			break
		}
		if isAlive(r) {
			c.removals.due += c.removalTurn()
		}
	}
}

// removalTurn is enough for a proposal and its confirmation.
func (c *Core) removalTurn() time.Duration { return max(c.cfg.StableAfter/6, 1) }

// removalReady returns when there will be something to propose.
func (c *Core) removalReady() time.Duration {
	if c.admission.outvoted {
		return never
	}
	ready := c.now
	if c.removals.proposed == 0 {
		rows := c.removable(c.now)
		if len(rows) == 0 {
			return never
		}
		ready = rows[0].fact.since + c.cfg.StableAfter
	}
	if !c.AllKnowRemovals() {
		return never
	}
	return ready
}

// proposeRemovals handles the timer. It repeats the proposals that have not been completed, and [ProposalSaved] adds
// new ones.
func (c *Core) proposeRemovals() {
	c.removals.due = never
	c.removals.notBefore = c.now + c.removalTurn()
	if c.removals.proposed == 0 && len(c.removable(c.now-c.cfg.StableAfter)) == 0 {
		return
	}
	c.removals.notBefore += time.Duration(c.table.counts[Alive]) * c.removalTurn() // if it fails, all others try first
	proposed := slices.DeleteFunc(c.Removals(), func(e Removal) bool { return e.Step != RemovalProposed })
	c.effects = append(c.effects, Proposal{proposed})
}

// mayHaveMissedRemoval reports whether an outvoted node may count members that the rest of its side no longer does.
func (c *Core) mayHaveMissedRemoval() bool {
	return c.removals.proposed > 0 || len(c.removable(c.decidedUntil()-c.cfg.StableAfter)) > 0
}
