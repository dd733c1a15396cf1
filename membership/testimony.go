package membership

import (
	"slices"
	"time"

	"heartbeat/membership/internal/reason"
)

// What witnesses found travels with all that is known about the accusation, as [Findings], and everybody adds to it and passes it on.
//
// A member that crashed sends nothing; one that is merely slow to read probes, gossips and answers all the same. So there is no hurry to
// judge a suspect of which packets arrive somewhere after it was accused: the patience with it is the engine's own, in which it has time to
// refute. And one that is alive sends a probe every interval, so somebody has heard of it until just before it falls silent: how long
// the silence is when it is accused tells a crash, which was long ago, from a pause, which has just begun. Nobody hears all, so those that
// heard of it in time say so.

const (
	// A witness may testify maxPerWitness times in a witnessWindow, what is known already or outdated not counted; when half
	// of a thousand nodes vanish at once, each of the others is a witness about 8 times.
	maxPerWitness = 64
	witnessWindow = 10 * time.Second

	// heardEnough is by how much later a packet must have arrived than the last one known of, to be worth a message.
	heardEnough = 200 * time.Millisecond
)

// testified takes what another node knows of the accusation of a member.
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
	case r.fact.state.held() && (outcome == agree || outcome == take): // echoes of what was refuted cost the witness nothing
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

// accusedItself takes testimonies about this node. Whoever says so, the engine must refute it before it is believed.
func (c *Core) accusedItself(r *row, in Findings) {
	for _, name := range in.Witnesses {
		if w := c.witness(r, name); w != nil && in.Incarnation >= r.fact.inc && c.addTestimony(r, in.Incarnation, testimony{witness: name}, reason.AccusedItself) {
			c.effects = append(c.effects, Refute{Incarnation: in.Incarnation, Witness: w.fact.name})
		}
	}
}

// witness is the member of that name if it may say something about r; else nil.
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
			if t := s.by(name); t != nil { // as most are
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

// spend takes one from what the witness may say in this window.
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

// speech is how often a member has said something as a witness in a witnessWindow.
type speech struct {
	from  time.Duration
	times int
}

// backdate counts the patience with r from the accusation itself and not from when the news came
// here, so that all nodes come to a verdict at the same time. Since anybody may say so, only half of the
// patience can be taken for over.
func (c *Core) backdate(r *row, age time.Duration) {
	s := r.suspicion
	if since := max(c.now-max(age, 0), s.first-c.cfg.Verdicts.Patience/2); since < s.since {
		s.since = since
		c.touch(r)
	}
}

// takeSigns takes where packets of the suspect arrive, and when one had arrived before it was accused.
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

// heardFrom takes that a packet of the suspect arrived at this node.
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
	if len(s.testimonies) == 0 { // the first one will carry it
		c.touch(r)
		return
	}
	c.learnt(r, news)
}

// lastHeard takes that a packet of r had arrived somewhere at a time before the accusation. Anybody may say so; it is no more than
// Silence that a verdict then waits. It matters only if that is longer than the wait without it.
func (c *Core) lastHeard(r *row, at time.Duration, via Source) {
	s := r.suspicion
	if at < s.heardOf+heardEnough || c.silenceWait(at-s.since) <= c.silenceWait(neverHeard) {
		return
	}
	s.heardOf = at
	c.write(EntryHeard, r.fact, s.inc, "", via, reason.HeardBefore{Here: via == SourceRule, Before: s.before()})
	c.learnt(r, news)
}

// before is how long before the accusation a packet arrived anywhere; negative when nobody says so.
func (s *suspicion) before() time.Duration {
	if s.heardOf == neverHeard {
		return -1
	}
	return max(s.since-s.heardOf, 0)
}

// isHeard says whether packets of the accused still arrive at a member that is not accused itself: one that reads
// late gets what was sent before a crash.
func (c *Core) isHeard(s *suspicion) bool {
	return slices.ContainsFunc(s.hearers, func(name string) bool {
		m := c.table.get(name)
		return m != nil && m.fact.state == Alive
	})
}
