package membership

import "time"

// phase is where a member stands: what subscribers see of it, and whether the engine holds it.
type phase uint8

const (
	phaseUnknown   phase = iota // no member: its name was pruned, or is only about to join
	phaseAlive                  // shown as alive
	phaseAccused                // shown as suspect: somebody got no answer from it
	phaseHeldBack               // shown as suspect: the engine has given it up, and this node is not sure of that yet
	phaseConvicted              // shown as failed: a quorum of witnesses found it silent; the engine will notice later
	phaseUnheard                // shown as failed: like most others it does not answer this node; the engine will notice later
	phaseProbation              // shown as failed: it runs, and must prove itself
	phaseFailed                 // the engine has given it up, too
	phaseForcedOut              // shown as left: an operator forced it out before the engine has given it up
	phaseLeft                   // likewise left, and given up
)

// phases says for each phase what is shown, and whether the engine holds the member.
var phases = [...]struct {
	state  State
	engine bool
}{
	phaseUnknown: {0, false}, phaseAlive: {Alive, true}, phaseAccused: {Suspect, true}, phaseHeldBack: {Suspect, false},
	phaseConvicted: {Failed, true}, phaseUnheard: {Failed, true}, phaseProbation: {Failed, true}, phaseFailed: {Failed, false},
	phaseForcedOut: {Left, true}, phaseLeft: {Left, false},
}

func (p phase) state() State { return phases[p].state }

// engineHolds says whether the engine counts the member in.
func (p phase) engineHolds() bool { return phases[p].engine }

// counts says whether the member is one of those that make up the cluster, as digests tell it: one on probation runs.
func (p phase) counts() bool { return p.state().held() || p == phaseProbation }

// row is one name in the table. A simulation has millions, so it holds only what every member needs.
type row struct {
	fact  *fact         // shared with views
	hash  uint64        // of the name
	due   time.Duration // when time alone changes something about it
	print uint64        // what it contributes to the digest while it counts
	*trouble

	life   uint32 // identifies its process; 0 = not known
	phase  phase
	stable bool // it is in the last stable view
	lost   bool // it is missed, or it is held back and was silent in this node's last probe
}

// trouble is the state of a member that is or was under suspicion. Rows without any share table.untroubled, which must
// stay zero: a row may be written only after table.get, table.find or table.detach.
type trouble struct {
	suspicion *suspicion // the evidence against it; nil unless it is accused, held back or convicted
	hold      hold       // while it is held back
	trial     trial      // while it is on probation
	past      past
	missedAt  time.Duration // since when it answers no roll call, while it is suspect or failed only for that; 0 = it does
	outSince  time.Duration // the first accusation, while it is failed by a verdict; else 0
	rumour    uint32        // highest incarnation at which others held it alive since it was gone; 0 = none
	pruning   bool          // an operator pruned it; it is removed when memberlist has given it up
}

// hold is a failure that the engine reported, and that is held back from subscribers.
type hold struct {
	since, until time.Duration
	inc          uint32 // at which the engine gave it up
}

// trial is a probation.
type trial struct {
	takes  time.Duration // for how long nobody must accuse the member before it counts as back
	clean  time.Duration // when that while began
	blamer string        // who accused it last
}

// become is the only way from one phase to another, and by which a fact about a name changes. What belongs to the phase that ends is cleared here.
func (c *Core) become(r *row, p phase, f fact) {
	c.table.detach(r)
	before, wasUnreachable := r.fact.state, r.fact.unreachable()
	f.state, f.marked = p.state(), p == phaseProbation || f.unreachable() && p.state() == Suspect
	accused := c.now
	if r.suspicion != nil {
		accused = r.suspicion.since
		if before == Suspect && f.state == Failed {
			c.totals.counts.detected(c.now - accused)
		}
	}
	c.table.tally(r, -1)
	if p.counts() && (!r.phase.counts() || !sameDigest(r.fact, &f)) {
		r.print = f.print()
	}
	r.phase, r.fact = p, &f
	c.table.tally(r, +1)
	r.stable = r.stable && f.state != Left && f.state != 0 || f.local && f.state.held()
	r.lost = r.lost && f.state == Suspect
	if f.state != Suspect && p != phaseConvicted {
		r.suspicion = nil
	}
	if p != phaseHeldBack {
		r.hold = hold{}
	}
	if p == phaseFailed { // the roll call stops asking, so it would never report an answer
		r.missedAt = 0
	}
	if p != phaseProbation {
		r.trial = trial{}
	}
	if f.state != Failed || p == phaseProbation {
		r.outSince = 0
	}
	if f.state != before {
		r.rumour = 0
		r.pruning = r.pruning && f.state == Left
		if f.state != Suspect && f.state != Failed {
			r.missedAt = 0
		}
		c.keepPast(r, before, accused)
	}
	if f.unreachable() != wasUnreachable && f.state.held() {
		c.reportReachability(r)
	}
	c.touch(r)
	if f.state != 0 || before != 0 {
		c.version++
	}
}
