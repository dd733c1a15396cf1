package membership

import (
	"slices"
	"time"
)

// Witnesses cost every node about ten packets per suspect, which no node can afford for a whole zone. So a node treats
// many suspects as one event (rule 14). It sends no evidence of its own: memberlist gossips up to three accusers per
// suspect anyway, and packs dozens of them into a packet. It probes the suspects at a fixed rate (sample.go).
//
// Many refutations mean that the accusations were wrong, and that more refutations are queued. The node then treats
// its suspects in the same way, and its verdicts wait (rule 15).

const (
	// massSize is the number of concurrent suspects that make a mass failure. As many members that refute within
	// massLinger make a wave of refutations.
	massSize = 6
	// massKills replaces massSize just after a refusal. Probes of killed processes end at once, and cost less.
	massKills = 16
	// massLinger is for how many probe intervals either one outlasts its cause.
	massLinger = 2
	// massWitnesses probe each suspect of a mass failure, to confirm the accusation and to find a stalled process.
	massWitnesses = 3
	// massAccusers is how many members must have accused a suspect before a sample or a single probe can decide.
	massAccusers = 2
	// gossipedAccusers is how many accusers of one suspect memberlist passes on with its default settings.
	gossipedAccusers = 3
)

// massFailure is the state that all suspects share.
type massFailure struct {
	began, until   time.Duration
	killsUntil     time.Duration // a witness has recently been refused
	waveUntil      time.Duration
	returns        []comeback // of different members, latest last; at most massSize
	sample         sample
	congestedUntil time.Duration // never while the owner is congested; 0 if it has not been
}

// comeback is a member's refutation of a suspicion.
type comeback struct {
	member string
	at     time.Duration
}

// Pressure tells the owner when to send less (rule 13). The times are in the past while nothing is wrong.
type Pressure struct {
	MassFailureUntil time.Time // many members are suspect or are refuting
	RefutationsUntil time.Time // many members are refuting
}

// Pressure returns the state of rules 14 and 15 as of the last Step.
func (c *Core) Pressure() Pressure {
	return Pressure{c.epoch.Add(c.mass.until), c.epoch.Add(c.mass.waveUntil)}
}

func (c *Core) inMassFailure() bool { return c.now < c.mass.until }
func (c *Core) inWave() bool        { return c.now < c.mass.waveUntil }

func (c *Core) setCongested(congested bool) {
	c.mass.congestedUntil = min(c.mass.congestedUntil, c.now)
	if congested {
		c.mass.congestedUntil = never
	}
}

// afterCongestion delays a deadline at which a member fails by time alone. The probes that would have saved it may have
// been postponed, so they get half the longest suspicion once congestion has ended (rule 15).
func (c *Core) afterCongestion(deadline time.Duration) time.Duration {
	if c.mass.congestedUntil == 0 {
		return deadline
	}
	return max(deadline, min(c.mass.congestedUntil, c.now)+c.longestSuspicion()/2)
}

// noteSuspects begins or prolongs a mass failure.
func (c *Core) noteSuspects() {
	least := massSize
	if c.now < c.mass.killsUntil {
		least = massKills
	}
	if c.table.counts[Suspect] >= least {
		c.prolongMassFailure()
	}
}

func (c *Core) prolongMassFailure() {
	if !c.inMassFailure() {
		c.mass.began, c.mass.sample.deaf = c.now, 0
	}
	c.mass.until = c.now + massLinger*c.cfg.Verdicts.ProbeInterval
}

// noteComeback records that a suspect is about to be alive again. One whose host refused packets has restarted.
func (c *Core) noteComeback(r *row) {
	if c.cfg.Verdicts == nil || r.suspicion.refused {
		return
	}
	c.disprove(r)
	m, window := &c.mass, massLinger*c.cfg.Verdicts.ProbeInterval
	m.returns = slices.DeleteFunc(m.returns, func(b comeback) bool { return b.member == r.fact.name || c.now-b.at > window })
	m.returns = append(m.returns[max(0, len(m.returns)-massSize+1):], comeback{r.fact.name, c.now})
	if len(m.returns) == massSize {
		m.waveUntil = c.now + window
		c.prolongMassFailure()
	}
}

// judgedAlone reports whether a suspect gets its own witnesses and probes. During a mass failure, that is left to a
// few whose hosts refuse packets: neither congestion nor a partition causes that, and their verdicts are quick.
func (c *Core) judgedAlone(s *suspicion) bool {
	if !c.inMassFailure() || s.refused {
		return true
	}
	fewKills := c.now < c.mass.killsUntil && c.table.counts[Suspect] < massKills
	return fewKills || s.anyRefusal() && c.mass.sample.refusing < massSize
}

func (c *Core) noteRefusal() { c.mass.killsUntil = c.now + c.cfg.Verdicts.ProbeInterval }

func (s *suspicion) anyRefusal() bool {
	return slices.ContainsFunc(s.testimonies, func(t testimony) bool { return t.refused })
}

// corroborated reports whether several members have found the suspect silent.
func (s *suspicion) corroborated() bool {
	return len(s.accusers) >= massAccusers || len(s.testimonies) >= massAccusers
}

// finders returns the members that corroborate the suspicion.
func (s *suspicion) finders() []string {
	names := slices.Clone(s.accusers)
	for _, t := range s.testimonies {
		if !slices.Contains(names, t.witness) {
			names = append(names, t.witness)
		}
	}
	return names
}

// witnessInMass probes a suspect of a mass failure if this node is one of its first witnesses. It waits a probe
// interval first, and longer while members refute, because most brief outages are over by then.
func (c *Core) witnessInMass(r *row) {
	s, delay := r.suspicion, c.cfg.Verdicts.ProbeInterval
	if c.inWave() {
		delay = c.lateWait()
	}
	wanted := s.by(c.cfg.Self) == nil && s.own.final != foundAnswering && len(s.accusers) > 0
	if !wanted && !c.needsRenewal(r) {
		return
	}
	if c.now < max(s.since+delay, s.own.witnessAt+delay, c.mass.sample.rests) || !c.ranksAmong(r, massWitnesses) {
		return
	}
	if c.begin(r, asWitness, probeKind{shared: true}) {
		s.own.probedAsWitness(c.now)
	}
}

// ranksAmong reports whether this node is among r's first witnesses. It looks at O(log n) members on average.
func (c *Core) ranksAmong(r *row, first int) bool {
	seed := seedOf(r, r.suspicion.inc)
	own, better := lot(seed, c.self), 0
	for _, m := range c.table.rows {
		if m.phase == phaseAlive && lot(seed, m) < own {
			better++
		}
		if better == first {
			return false
		}
	}
	return true
}

// spreadInMass passes on what memberlist's gossip lacks: this node's testimony while there are few accusers, and
// evidence of a stall.
func (c *Core) spreadInMass(r *row) {
	s := r.suspicion
	if !s.shared.confirmed && s.by(c.cfg.Self) != nil {
		s.shared.confirmed = true
		if len(s.accusers) < gossipedAccusers {
			c.effects = append(c.effects, Confirm{Subject: r.fact.name, Incarnation: s.inc})
		}
	}
	if s.accepted != s.shared.gossiped.accepted && len(s.testimonies) > 0 {
		s.shared.gossiped.accepted = s.accepted
		c.gossipSigns(r)
	}
}

// overdue reports whether gossip should have brought the refutation of a running suspect by now.
func (c *Core) overdue(s *suspicion) bool { return c.now >= s.since+c.lateWait() }
