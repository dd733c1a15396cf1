package membership

import "heartbeat/membership/internal/reason"

// SWIM's refutation is memberlist's: a member that hears of its own accusation raises its incarnation number, and
// gossips an alive message. That overrides every accusation and verdict at a lower number (rule 1, merge.go).

// refuted applies an alive message that the tap saw.
func (c *Core) refuted(in Refuted) {
	if r := c.table.get(in.Subject); r != nil && r.fact.state != 0 {
		c.heardAlive(r, in.Incarnation, SourceInbound)
	}
}

// heardAlive applies the claim that r was alive at inc.
func (c *Core) heardAlive(r *row, inc uint32, via Source) {
	before := r.fact
	switch weigh(before.claim(), Claim{inc, Alive}) {
	case ask:
		if r.phase.engineHolds() {
			c.overturn(r, inc, via, reason.Refuted{Incarnation: inc})
			return
		}
		r.rumour = max(r.rumour, inc)
	case take:
		if r.phase == phaseHeldBack {
			r.rumour = max(r.rumour, inc) // memberlist declared it dead, so only memberlist can revive it
			return
		}
		if before.state == Suspect {
			c.spared(r)
		}
		if before.state == Alive {
			f := *before
			f.inc = inc
			c.become(r, phaseAlive, f)
			if before.inc != 0 {
				c.write(EntryRefuted, r.fact, inc, f.name, via, reason.RefutedUnaccused)
			}
			return
		}
		c.transition(r, phaseAlive, inc, EntryRefuted, via, reason.Refuted{Incarnation: inc}, before.name)
	}
}

// overturn revives a member that was gone here but that memberlist never declared dead.
func (c *Core) overturn(r *row, inc uint32, via Source, why reason.Reason) {
	f := *r.fact
	f.inc, f.forcedOut = inc, false
	c.overturned(r)
	if !c.tries(r, f) {
		c.transition(r, phaseAlive, inc, EntryOverturned, via, why, f.name)
	}
}
