package membership

import (
	"cmp"
	"time"

	"heartbeat/membership/internal/reason"
)

// A kernel completes a TCP handshake for a process that is stopped, throttled or collecting garbage. A host that is off
// does not. A connection that is accepted and gets no reply is therefore evidence of a stall, and delays the verdict.
//
// One connection proves the stall for usualStall. Where a verdict waits longer than that, witnesses renew the evidence,
// so that a stalled process that is then killed, or loses its host, does not get the whole wait. Other nodes connect
// only while they know of no evidence, which keeps a large cluster from filling the accept queue.

// Accepted says that the host of a suspect accepted this node's TCP connection, and that the process neither replied
// nor closed it. It follows a [Probe] with Connect.
type Accepted struct {
	Subject     string
	Incarnation uint32 // of the Probe
}

func (in Accepted) input(c *Core) {
	r := c.table.get(in.Subject)
	if c.cfg.Verdicts != nil && c.self != nil && r != nil && r.fact.state == Suspect && r.suspicion.inc == in.Incarnation {
		c.addAccepted(r, c.self, c.now-r.suspicion.since, SourceRule)
	}
}

// acceptance is the latest connection that the host of a suspect accepted.
type acceptance struct {
	from  string        // the member that connected; empty if there was none
	after time.Duration // since the accusation
}

func (c *Core) addAccepted(r, from *row, after time.Duration, via Source) {
	s, v := r.suspicion, c.cfg.Verdicts
	first := s.accepted.from == ""
	after = max(0, min(after, c.now-s.since+v.Patience)) // a peer cannot report a time far in the future
	if !first && after < s.accepted.after+v.ProbeInterval || from != c.self && !c.spend(from) {
		return
	}
	s.accepted, r.past.hostUp = acceptance{from.fact.name, after}, true
	if first {
		c.write(EntryAccepted, r.fact, s.inc, from.fact.name, via, reason.Accepted{From: from.fact.name, Wait: c.longestStall(r)})
	}
	if len(s.testimonies) == 0 { // the first testimony will carry it
		c.touch(r)
		return
	}
	c.learnt(r, news)
}

// engineTimeout is memberlist's shortest suspicion in a cluster of this size.
func (c *Core) engineTimeout() time.Duration {
	return grown(c.cfg.Verdicts.EngineTimeout, c.heldCount())
}

// usualStall is the default of Verdicts.Stall. The extra interval makes up for the ring, which accuses sooner than
// memberlist's random probes.
func (c *Core) usualStall() time.Duration { return c.engineTimeout() + c.cfg.Verdicts.ProbeInterval }

// longestStall is how long a verdict on r waits if its host keeps accepting connections.
func (c *Core) longestStall(r *row) time.Duration {
	return max(cmp.Or(c.cfg.Verdicts.Stall, c.usualStall()), c.allowance(r))
}

// needsRenewal says whether the evidence of r's stall is aging and would expire before the longest wait is over.
func (c *Core) needsRenewal(r *row) bool {
	s := r.suspicion
	return s.accepted.from != "" && !s.refused && s.accepted.after+c.usualStall() < c.longestStall(r) &&
		c.now-s.since >= s.accepted.after+c.usualStall()/3
}
