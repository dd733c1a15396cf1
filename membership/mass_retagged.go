package membership

import (
	"time"

	"heartbeat/membership/internal/roll"
)

// A mark brings a failed member back as each node last knew it. That is wrong for a member that has changed its tags or
// address during a split, which must return by its own alive message (rule 14):
//
//  1. Nodes that know of the change withhold the member's mark from the nodes that may have missed it.
//  2. The member sends its page to the first few of those that are present.
//  3. A node that gets a page without its sender's mark sends the accusation. The member answers with its alive
//     message (rule 5), which that side gossips.
//
// All other marks still merge, so a change costs about one refutation. simulator/engine/virtual/split_test.go checks
// the tags, and TestChangedTagAtMostDoublesTheCostOfHealing the cost.
//
// Tags stay out of the roll's checksums for this reason. If they were in them, one member's change would hide the marks
// of its whole segment from the other side, and up to a hundred members would return one by one.

// wasFailed reports whether r is failed, or has only just returned.
func (c *Core) wasFailed(r *row) bool {
	returned := r.past.back != 0 && c.now-r.past.back < healingRounds*c.roundLength()
	return returned || r.fact.state == Failed
}

// cutOffSince returns the time from which the peer may have missed gossip, or never.
func (c *Core) cutOffSince(peer *row) time.Duration {
	o, since := c.rounds.open, c.rounds.began
	// A missing mark shows no cut. It may have been withheld, and nodes would then keep withholding from each other.
	missedRound := o.previous != nil && o.previous.markOf(peer) == roll.Silent
	switch {
	case c.wasFailed(peer):
		since = min(since, peer.past.fellAt)
	case peer.fact.state == Alive && !c.movedLately(peer) && !missedRound:
		return never
	}
	return max(since-3*c.roundLength(), 0) // the first accusation comes after the cut
}

// withheldFrom returns the places in the roster of the members whose changes the peer may have missed.
func (c *Core) withheldFrom(name string) (places []int) {
	o, peer := c.rounds.open, c.table.peek(name)
	if peer == nil || !o.uniform {
		return nil
	}
	since := c.cutOffSince(peer)
	if since == never {
		return nil
	}
	joinedSince := c.wasFailed(peer) && peer.past.fellAt == 0 // so this node cannot tell who has changed
	for i, r := range o.roster {
		mayHaveChanged := joinedSince || r.past.changed > since
		if mayHaveChanged && r != peer {
			places = append(places, i)
		}
	}
	return places
}

// announceChange sends this node's page to a few of the peers, which are newly present, if they lack its change.
func (c *Core) announceChange(present []*row) {
	o := c.rounds.open
	for _, peer := range present {
		missed := o.uniform && c.self.past.changed > c.cutOffSince(peer)
		if missed && o.announced < roll.Burst {
			o.announced++
			c.sendRoll([]Target{peer.target()})
		}
	}
}

// askForChange accuses the sender of a page that has just been merged, if it withholds its own mark.
func (c *Core) askForChange(sender *row, page roll.Page) {
	o := c.rounds.open
	i := o.index(sender)
	if i < 0 || sender.fact.state == Alive {
		return
	}
	if o.sheet.Mark(i) != roll.Present && o.sheet.Covers(page, i) {
		c.effects = append(c.effects, Summon{sender.fact.name, sender.fact.inc, []Target{sender.target()}})
	}
}
