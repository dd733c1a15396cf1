package membership

import (
	"cmp"
	"slices"
	"time"
)

// A node probes the suspects of a mass failure in rounds, a few at a time (rule 14). While all of those are silent,
// they are a sample that speaks for the rest: it makes them unreachable, and confirms memberlist's reports. A verdict
// that comes earlier than memberlist's needs a probe of that very member.

const (
	// roundsPerInterval is the number of rounds in a probe interval.
	roundsPerInterval = 4
	// roundWidth is the number of probes in a round while the sample is silent. Otherwise it is one at most.
	roundWidth = 4
	// sampleSize is how many probes must have been unanswered within sampleLife probe intervals.
	sampleSize = 3
	sampleLife = 3
	// congestedSampleLives multiplies that time during and just after congestion.
	congestedSampleLives = 4
	// maxDeaf is how often the pause between rounds doubles while controls are silent.
	maxDeaf = 4
	// thoroughAtOnce bounds the full final probes of suspects that the rounds have not decided.
	// During congestion, a quarter as many run.
	thoroughAtOnce = 16
)

// sample is the state of the rounds.
type sample struct {
	next      time.Duration             // the earliest time of the next round
	silences  [sampleSize]time.Duration // when the latest unanswered probes ended, oldest first; 0 = never
	distrusts time.Duration             // until then, a suspect that seemed dead has recently shown life
	deaf      int                       // probes in a row whose control was silent too
	rests     time.Duration             // until then, because of those

	// As of the latest round:
	standing standing
	stalls   bool // some suspect's process is stalled, so others may be too
	refusing int  // suspects whose hosts have refused a witness
}

// sampleSilent reports whether the recent probes of the group were all unanswered.
func (c *Core) sampleSilent() bool {
	oldest, latest := c.mass.sample.silences[0], c.mass.sample.silences[sampleSize-1]
	life := sampleLife * c.cfg.Verdicts.ProbeInterval
	if c.now < c.afterCongestion(0) && c.now-latest <= life { // the budget may allow less than a probe per interval
		life *= congestedSampleLives
	}
	return oldest != 0 && c.now-oldest <= life && !c.sampleDisproved()
}

func (c *Core) sampleDisproved() bool { return c.now < c.mass.sample.distrusts }

func (s *sample) addSilence(now time.Duration) {
	copy(s.silences[:], s.silences[1:])
	s.silences[sampleSize-1] = now
}

// noteControl backs off while controls do not answer in time, because such probes prove nothing. The first silent
// control may have failed with the suspects.
func (c *Core) noteControl(answered bool) {
	s := &c.mass.sample
	if answered {
		s.deaf, s.rests = 0, 0
	} else if c.now >= s.rests {
		s.rests = c.now + c.cfg.Verdicts.ProbeInterval/roundsPerInterval<<s.deaf
		s.deaf = min(s.deaf+1, maxDeaf)
	}
}

// seemsDead reports whether the sample is drawn from suspects like this one.
func (s *suspicion) seemsDead() bool { return s.corroborated() && !s.showsLife() }

func (s *suspicion) showsLife() bool { return len(s.hearers) > 0 || s.own.final == foundAnswering }

// disprove discards the sample if r, which is about to show life, seemed as dead as the others. A stalled process is
// expected to return, and says nothing about them.
func (c *Core) disprove(r *row) {
	if s := r.suspicion; s != nil && s.seemsDead() && !s.stalled() {
		c.mass.sample.silences = [sampleSize]time.Duration{}
		c.mass.sample.distrusts = c.now + massLinger*c.cfg.Verdicts.ProbeInterval
	}
}

// sampleCovers reports whether the sample stands in for this node's own probe of a suspect.
func (c *Core) sampleCovers(s *suspicion) bool {
	return s.seemsDead() && c.sampleSilent() && !(s.stalled() && c.inWave())
}

// nextRound returns when the next round is due. All suspects are reviewed at these times, to save wakeups.
func (c *Core) nextRound() time.Duration {
	every := max(c.cfg.Verdicts.ProbeInterval/roundsPerInterval, 1)
	return (c.now/every + 1) * every
}

// sampleRound starts the probes of a round, if one is due. It costs O(n).
func (c *Core) sampleRound() {
	sample := &c.mass.sample
	if c.now < sample.next {
		return
	}
	sample.next, sample.standing = c.nextRound(), c.standing(nil)
	sample.stalls, sample.refusing = false, 0
	var waiting []*row
	for _, r := range c.table.rows {
		if r.fact.state != Suspect {
			continue
		}
		sample.stalls = sample.stalls || r.suspicion.stalled()
		if r.suspicion.anyRefusal() {
			sample.refusing++
		}
		if r.suspicion.grouped && c.awaitsRound(r) {
			waiting = append(waiting, r)
		}
	}
	slices.SortFunc(waiting, func(a, b *row) int {
		byNode := cmp.Compare(mix(a.hash+c.self.hash), mix(b.hash+c.self.hash))
		return cmp.Or(cmp.Compare(a.suspicion.own.sampledAt, b.suspicion.own.sampledAt), byNode)
	})
	for _, r := range waiting[:min(len(waiting), c.roundWidth())] {
		if c.begin(r, asFinal, probeKind{shared: true}) {
			r.suspicion.own.sampled(c.now)
		}
	}
}

// roundWidth grows only while probes go unanswered. Those cost no other node anything.
func (c *Core) roundWidth() int {
	switch {
	case c.now < c.mass.sample.rests:
		return 0
	case c.sampleSilent():
		return roundWidth
	case (c.sampleDisproved() || c.mass.sample.deaf > 0) && c.inProgress(func(k probeKind) bool { return k.shared }) > 0:
		return 0
	}
	return 1
}

// awaitsRound reports whether a probe of r could change anything.
func (c *Core) awaitsRound(r *row) bool {
	s, v := r.suspicion, c.cfg.Verdicts
	switch {
	case s.refused, s.own.sampledAt != 0 && c.now < s.own.sampledAt+v.ProbeInterval:
		return false
	case r.phase == phaseHeldBack:
		return !c.needsThoroughProbe(r) && c.now >= c.verdictAt(r)-v.ProbeTimeout
	case c.mass.sample.standing != majority, !s.seemsDead():
		return false
	case c.sampleDisproved():
		return c.now >= c.verdictAt(r)
	case c.sampleSilent():
		return c.now >= c.verdictAt(r)-v.ProbeTimeout
	}
	needsSample := !r.fact.unreachable() && !c.inWave() && !c.mayBeSlow(r)
	return needsSample || c.now >= c.verdictAt(r)-v.Patience
}

// needsThoroughProbe reports whether only full final probes can confirm memberlist's report about r (rule 9).
func (c *Core) needsThoroughProbe(r *row) bool {
	s := r.suspicion
	late := s.own.final == foundNobody || c.mass.sample.deaf == maxDeaf
	return r.phase == phaseHeldBack && (c.waitsForLateAnswers(r) || late)
}

func (c *Core) roomForThoroughProbe() bool {
	limit := thoroughAtOnce
	if c.now < c.mass.congestedUntil {
		limit /= 4
	}
	return c.inProgress(func(k probeKind) bool { return !k.shared }) < limit
}
