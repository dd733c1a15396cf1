package membership

import (
	"slices"
	"time"

	"heartbeat/membership/internal/reason"
)

// Testimonies travel with all other evidence about the accusation, as [Findings]. Each node adds to them and forwards
// them.
//
// A crashed member sends nothing, but a slow one still probes, gossips and answers. So if any node receives a suspect's
// packets after the accusation, the verdict waits for memberlist's own timeout, which gives the suspect time to refute.
// A running member also sends a probe in every interval. The length of its silence at the time of the accusation
// therefore distinguishes an earlier crash from a pause that has just begun. No node receives all packets, so the nodes
// that received a recent one report it.

const (
	// A witness may testify maxPerWitness times per witnessWindow, not counting duplicate or outdated testimonies. If
	// half of a thousand nodes vanish at once, each survivor is a witness about 8 times.
	maxPerWitness = 64
	witnessWindow = 10 * time.Second

	// heardEnough is how much later than the last known packet another must have arrived to be worth a message.
	heardEnough = 200 * time.Millisecond
)

// testified merges another node's findings about an accusation.
func (c *Core) testified(in Testified) {
	r := c.table.get(in.Subject)
	if c.cfg.Verdicts == nil || r == nil {
		return
	}
	outcome := weigh(r.fact.claim(), Claim{in.Incarnation, Suspect})
	switch {
	case r.fact.local:
		c.accusedItself(r, in.Findings)
	case r.relays(in.Incarnation):
		c.takeTestimonies(r, in.Findings)
	// echoes of a refuted accusation do not count against the witness's rate limit
	case r.fact.state.held() && (outcome == agree || outcome == take):
		c.takeTestimonies(r, in.Findings)
		if s := r.suspicion; s != nil && s.inc == in.Incarnation {
			c.backdate(r, in.Age)
			c.takeSigns(r, in.Findings)
		}
	}
	if in.Asker != "" {
		c.answerAsker(r, in.Findings)
	}
}

// accusedItself handles testimonies against this node. memberlist must refute them before they lead to a verdict.
func (c *Core) accusedItself(r *row, in Findings) {
	for _, name := range in.Witnesses {
		if w := c.witness(r, name); w != nil && in.Incarnation >= r.fact.inc && c.addTestimony(r, in.Incarnation, testimony{witness: name}, reason.AccusedItself) {
			c.effects = append(c.effects, Refute{Incarnation: in.Incarnation, Witness: w.fact.name})
		}
	}
}

// witness returns the named member if it may give evidence about r, or nil.
func (c *Core) witness(r *row, name string) *row {
	if w := c.table.get(name); w != nil && w != r && w != c.self && w.fact.state.held() {
		return w
	}
	return nil
}

// takeTestimonies adds the testimonies that are new and count here to the evidence against r.
func (c *Core) takeTestimonies(r *row, in Findings) {
	for i, name := range in.Witnesses {
		refused := i < len(in.Refused) && in.Refused[i]
		if s := r.suspicion; s != nil && s.inc == in.Incarnation {
			if t := s.by(name); t != nil { // the common case: already known
				if refused && !t.refused {
					t.refused = true
					c.learnt(r, news)
				}
				continue
			}
		}
		w := c.witness(r, name)
		if w == nil {
			continue
		}
		if p := c.panel(r, in.Incarnation); lot(p.seed, w) > p.plausible {
			c.totals.ignored++
			c.totals.counts.TestimoniesRefused++
			continue
		}
		if c.spend(w) && c.addTestimony(r, in.Incarnation, testimony{witness: name, refused: refused}, reason.None) && r.fact.state.held() {
			c.suspect(r, phaseAccused, in.Incarnation, name, reason.Accused{By: name})
		}
	}
}

// addTestimony adds to the evidence against r, as of now, and says whether that was new.
func (c *Core) addTestimony(r *row, inc uint32, t testimony, why reason.Reason) bool {
	s := c.evidence(r, inc)
	if inc < s.inc || len(s.testimonies) >= maxTestimonies || s.by(t.witness) != nil {
		return false
	}
	t.at = c.now
	s.testimonies = append(s.testimonies, t)
	what, via := news, SourceInbound
	if t.witness == c.cfg.Self {
		what, via = ownTestimony, SourceRule
		c.totals.tally.Testimonies++
	} else {
		c.seconded(s)
	}
	c.write(EntryTestified, r.fact, inc, t.witness, via, why)
	c.learnt(r, what)
	return true
}

// by returns the witness's testimony; nil if there is none.
func (s *suspicion) by(witness string) *testimony {
	for i := range s.testimonies {
		if s.testimonies[i].witness == witness {
			return &s.testimonies[i]
		}
	}
	return nil
}

// spend charges one message to the witness's rate limit, and returns false if the limit is reached.
func (c *Core) spend(w *row) bool {
	if c.now-w.past.said.from >= witnessWindow {
		w.past.said = speech{from: c.now}
	}
	if w.past.said.times >= maxPerWitness {
		c.totals.ignored++
		c.totals.counts.TestimoniesRefused++
		return false
	}
	w.past.said.times++
	return true
}

// speech counts a witness's messages in the current witnessWindow.
type speech struct {
	from  time.Duration
	times int
}

// backdate starts r's timeout at the original accusation instead of at its arrival here, so that all nodes reach a
// verdict at the same time. The age is an unverified claim, so it can remove at most half of Verdicts.Patience.
func (c *Core) backdate(r *row, age time.Duration) {
	s := r.suspicion
	if since := max(c.now-max(age, 0), s.first-c.cfg.Verdicts.Patience/2); since < s.since {
		s.since = since
		c.touch(r)
	}
}

// takeSigns merges the signs of life: accepted connections, hearers, and the last packet before the accusation.
func (c *Core) takeSigns(r *row, in Findings) {
	if from := c.witness(r, in.AcceptedFrom); from != nil {
		c.addAccepted(r, from, in.AcceptedAfter, SourceInbound)
	}
	for _, name := range in.Hearers {
		if name == r.suspicion.accepted.from { // relayed by an older version, which cannot tell the two apart
			continue
		}
		if by := c.witness(r, name); by != nil && by.fact.state == Alive {
			c.addHearer(r, by, SourceInbound)
		}
	}
	if in.Before >= 0 {
		c.lastHeard(r, r.suspicion.since-in.Before, SourceInbound)
	}
}

// heardFrom records that this node received a packet from the suspect.
func (c *Core) heardFrom(in Heard) {
	r := c.table.get(in.Subject)
	if c.cfg.Verdicts == nil || c.self == nil || r == nil || r == c.self || r.fact.state != Suspect || r.missedAt != 0 {
		return
	}
	if at := in.At.Sub(c.epoch); !in.At.IsZero() && at < r.suspicion.since {
		c.lastHeard(r, at, SourceRule)
		return
	}
	c.addHearer(r, c.self, SourceRule)
}

func (c *Core) addHearer(r, by *row, via Source) {
	s := r.suspicion
	if len(s.hearers) >= maxHearers || slices.Contains(s.hearers, by.fact.name) || by != c.self && !c.spend(by) {
		return
	}
	s.hearers = append(s.hearers, by.fact.name)
	c.write(EntryHeard, r.fact, s.inc, by.fact.name, via, reason.StillHeard)
	if by == c.self {
		c.prompt(r)
	}
	if len(s.testimonies) == 0 { // the first testimony will carry it
		c.touch(r)
		return
	}
	c.learnt(r, news)
}

// lastHeard records that some node received a packet from r at a time before the accusation. The claim is unverified,
// but it can delay a verdict only up to Silence. It is ignored unless it lengthens the wait.
func (c *Core) lastHeard(r *row, at time.Duration, via Source) {
	s := r.suspicion
	if at < s.heardOf+heardEnough || c.silenceWait(at-s.since) <= c.silenceWait(neverHeard) {
		return
	}
	s.heardOf = at
	c.write(EntryHeard, r.fact, s.inc, "", via, reason.HeardBefore{Here: via == SourceRule, Before: s.before()})
	c.learnt(r, news)
}

// before returns the time from the last known packet to the accusation, or a negative value if none is known.
func (s *suspicion) before() time.Duration {
	if s.heardOf == neverHeard {
		return -1
	}
	return max(s.since-s.heardOf, 0)
}

// isHeard reports whether an unaccused member still receives the suspect's packets. Accused hearers do not count,
// because a slow node may still be reading packets that were sent before a crash.
func (c *Core) isHeard(s *suspicion) bool {
	return slices.ContainsFunc(s.hearers, func(name string) bool {
		m := c.table.get(name)
		return m != nil && m.fact.state == Alive
	})
}
