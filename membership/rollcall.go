package membership

import (
	"time"

	"heartbeat/membership/internal/reason"
)

// Members are judged one by one, as probes reach them, and a node that is cut off probes ever more slowly: with fifty members it would
// take minutes to miss the last. So when hardly anybody answers any more, the owner asks all of them at once, and tells who is silent with
// [RollCall]. Nobody else hears of it: it is more likely that this node is cut off than that most others are down.

// RollCall says which members do not answer this node, of which fewer than half of those that it holds are reachable, and which of those that
// it has told so before answer again. Who is silent still is told again when somebody has answered this node after nobody had: their silence counts from then.
// Members that are not held, and those that nobody missed, are ignored.
type RollCall struct {
	Silent, Answering []string
}

func (in RollCall) input(c *Core) { c.rollCall(in) }

// rollCall takes who is silent and who is back.
func (c *Core) rollCall(in RollCall) {
	for _, name := range in.Answering {
		if r := c.table.get(name); r != nil && r.missedAt != 0 {
			c.answersAgain(r)
		}
	}
	var silent []*row
	for _, name := range in.Silent {
		r := c.table.get(name)
		switch {
		case r == nil || r == c.self || !r.fact.state.held():
		case r.missedAt == 0:
			silent = append(silent, r)
		default:
			r.missedAt = max(c.now, 1)
			if r.phase == phaseHeldBack {
				r.hold.since = c.now
			}
			c.touch(r)
		}
	}
	// Newcomers that die are no loss of a cluster; but not all die in the same moment, so what went silent together had been there.
	others := c.census().others
	together := others > 1 && len(silent) >= others
	for _, r := range silent {
		r.stable = r.stable || together
		c.fallSilent(r)
	}
	if together && c.self != nil {
		c.self.stable = true
	}
}

// fallSilent makes r a suspect that counts as lost.
func (c *Core) fallSilent(r *row) {
	r.missedAt = max(c.now, 1)
	if r.fact.state == Alive {
		c.evidence(r, r.fact.inc).witness = witnessing{at: c.now} // the roll call was a look
		c.write(EntryAccused, r.fact, r.fact.inc, c.cfg.Self, SourceRule, reason.SilentLikeMost)
		c.suspect(r, phaseAccused, r.fact.inc, c.cfg.Self, reason.SilentLikeMost)
	}
	r.lost = true
	c.touch(r)
}

// answersAgain takes back what followed from r's silence alone.
func (c *Core) answersAgain(r *row) {
	r.missedAt = 0
	switch {
	case r.fact.state.gone() && r.phase.engineHolds():
		c.overturn(r, r.fact.inc, SourceRule, reason.AnswersAgain)
	case r.phase == phaseHeldBack: // it could not refute to a node that heard nobody, so its time for that begins now
		r.lost, r.hold.since, r.suspicion.own = false, c.now, lastLook{found: foundAnswering, at: c.now}
		c.effects = append(c.effects, Reconcile{Target{r.fact.name, r.fact.addr}})
		c.touch(r)
	case r.phase == phaseAccused:
		r.lost = false
		c.touch(r)
		if s := r.suspicion; len(s.accusers)+len(s.testimonies) == 0 {
			c.turn(r, phaseAlive, r.fact.inc, EntryLapsed, SourceRule, reason.AnswersAgain)
		}
	}
}

// longestSuspicion is how long the engine lets a suspicion stand in a cluster of this size when nobody joins in.
func (c *Core) longestSuspicion() time.Duration {
	longest := grown(c.cfg.LongestSuspicion, c.table.members())
	if c.cfg.SuspicionLapse > 0 {
		longest = min(longest, c.cfg.SuspicionLapse)
	}
	return longest
}
