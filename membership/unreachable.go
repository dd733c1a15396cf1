package membership

import (
	"time"

	"heartbeat/membership/internal/reason"
)

// A frozen host and a dead one look the same until the freeze ends, so no single signal can be both fast and tolerant.
// A suspect is unreachable as soon as a quorum of witnesses and this node's own probe agree. That is cheap to act on
// and is taken back when the member answers. The verdict waits for the timeout as well.

// reachability is the state of a suspicion's early signal.
type reachability struct {
	check   finding // this node's [Check]
	agreed  bool    // a quorum and this node's own probe found the subject silent, and it has not answered since
	expired bool    // see expireWithoutMajority
}

// Check asks the owner to ping the subject briefly, without controls, and to report the outcome with [Checked]. It is
// requested at most once for each suspicion.
type Check struct {
	Subject     Target
	Incarnation uint32
}

// Checked is the outcome of a [Check].
type Checked struct {
	Subject     string
	Incarnation uint32 // of the Check
	Answered    bool
}

// Reachability tells the owner that a member became unreachable, or is reachable again: see [Member.Unreachable]. There
// is none when an unreachable member fails or leaves. It is not a [Change], and [View.Changes] does not count it.
type Reachability struct {
	Member Member
	Reason string
}

func (Check) effect()        {}
func (Reachability) effect() {}

func (in Checked) input(c *Core) {
	r := c.table.get(in.Subject)
	if r == nil || r.suspicion == nil || r.suspicion.inc != in.Incarnation || r.suspicion.reach.check != lookingNow {
		return
	}
	if r.suspicion.reach.check = foundSilent; in.Answered {
		c.answered(r)
	}
	c.touch(r)
}

// judgeReachability sets or clears a suspect's unreachable flag.
func (c *Core) judgeReachability(r *row) {
	s := r.suspicion
	silent := s.reach.agreed && s.own.found != foundAnswering ||
		s.own.checked || s.own.found == foundSilent || s.reach.check == foundSilent
	if s.reach.agreed = s.reach.agreed && silent; !s.reach.agreed && (silent || s.reach.check == notLooked) {
		switch witnesses := c.confirmed(r); {
		case witnesses == nil && !(s.own.checked && c.heldCount() == 2): // of two nodes, this is the only witness
		case silent:
			s.reach.agreed = true
		default:
			s.reach.check = lookingNow
			c.effects = append(c.effects, Check{Target{r.fact.name, r.fact.addr}, s.inc})
		}
	}
	if f := *r.fact; f.unreachable() != s.reach.agreed {
		f.marked = s.reach.agreed
		c.become(r, r.phase, f)
	}
}

// fullQuorum reports whether as many witnesses have testified as a large cluster needs, whether or not this node may
// judge.
func (c *Core) fullQuorum(s *suspicion) bool {
	return len(s.testimonies) >= max(c.cfg.Verdicts.Quorum, 3)
}

// expireWithoutMajority ends memberlist's suspicion after its shortest timeout if there was a quorum, but this node
// lacks the majority that a verdict needs. The witnesses stand in for memberlist's confirmations, which nodes hardly
// gossip once there is a quorum.
func (c *Core) expireWithoutMajority(r *row) {
	if s := r.suspicion; c.now >= c.expiryAt(r) {
		if s.reach.expired = true; c.confirmed(r) == nil {
			c.effects = append(c.effects, GiveUp{Subject: r.fact.name, Incarnation: s.inc})
		}
	}
}

// expiryAt is when expireWithoutMajority is due, or never.
func (c *Core) expiryAt(r *row) time.Duration {
	s := r.suspicion
	if c.cfg.Verdicts == nil || s.reach.expired || r.phase != phaseAccused ||
		!s.reach.agreed && (!c.fullQuorum(s) || s.own.found == foundAnswering) {
		return never
	}
	return s.since + c.engineTimeout()
}

// reportReachability follows a change of the flag.
func (c *Core) reportReachability(r *row) {
	kind, why := EntryReachable, reason.Reachable
	if r.fact.unreachable() {
		kind, why = EntryUnreachable, reason.Unreachable
	}
	c.write(kind, r.fact, r.fact.inc, "", SourceRule, why)
	c.effects = append(c.effects, Reachability{r.fact.member(c.epoch), why.String()})
}

// prompt sends the accusation to a suspect that has shown a sign of life, if it may not know of it. Either the gossip
// died down while it was unreachable, or there are only testimonies, which are not gossiped.
func (c *Core) prompt(r *row) {
	if r.fact.unreachable() || len(r.suspicion.accusers) == 0 && len(r.suspicion.testimonies) > 0 {
		c.effects = append(c.effects, Summon{r.fact.name, r.suspicion.inc, []Target{{r.fact.name, r.fact.addr}}})
	}
}
