package membership

import (
	"cmp"
	"slices"
	"time"

	"heartbeat/membership/internal/reason"
)

// A member that receives a fifth of what is sent to it hears of every accusation sooner or later, for gossip comes many
// times, and refutes it: it stays in the list, and whoever sends it work waits in vain. What gives it away is that it
// is accused again and again, each time by another. So is one that answers late, and one that others cannot reach for
// their own faults; so whoever notices that looks for itself, patiently: many pings, and late answers count. If most of
// them stay unanswered all the same, though those to others are answered in time, the member is held failed, on
// probation: until nobody has accused it for a while. Nobody else's word is enough.
//
// The two differ in when answers come, not only in how many: who hardly hears answers in time or not at all, while what waits for a
// member that reads late may outgrow its socket's buffer, so that the rest of the pings are lost there.

const (
	// blameWindow is how far back accusers are counted, in probe intervals: everybody is probed about once in each.
	blameWindow = 120
	// maxBlames bounds how many accusers of one member are remembered.
	maxBlames = 16
	// enoughBlamers is how many different members must have accused one lately before it is looked at patiently; in a
	// small cluster most of the others, but leastBlamers.
	enoughBlamers = 6
	leastBlamers  = 3
	// patientEvery is how many probe intervals lie at least between two patient looks at a member, twice as many each time that it
	// answered, up to maxPatientDoublings times: one that is always late is not asked by all for ever.
	patientEvery        = 10
	maxPatientDoublings = 6
	// maxPatient is how many members are looked at patiently at a time, and patientTakes what that takes at most.
	maxPatient   = 16
	patientTakes = 3 * time.Minute
	// A member that answers no more than one in tooFewAnswers pings is held failed; one that answers more than one in
	// manyAnswers is well, or late, and one most of whose answers come late is late. A single answer that is late may have been relayed by another
	// member, and may be all that a late reader's buffer has left over: like the rest it is chance, and soon looked at again.
	tooFewAnswers = 4
	manyAnswers   = 2
	// fewestPings are those from whose silence something follows: eight are sent to one that does not answer, but the owner may not have counted all.
	fewestPings = 6
)

// blame is the last accusation by one accuser.
type blame struct {
	accuser string
	at      time.Duration
}

// patience is this node's patient looks at a member.
type patience struct {
	at       time.Duration // when the latest began, or was over; 0 = never
	underWay bool
	answered int              // how often in a row it answered
	before   *PatientlyProbed // the first look, which found it answering too little, while a second one is under way: by chance one in twelve does where a quarter of all packets is lost
}

// PatientProbe asks the owner to ping the subject many times, to wait for late answers as well, and to report how many came with
// [PatientlyProbed]; and, unless the first answers tell enough, to ping the controls, each once, for an answer in time. At most 16 are under way at a time; one whose outcome
// does not come within three minutes is given up.
type PatientProbe struct {
	Subject  Target
	Controls []Target // at most Verdicts.Controls
}

// PatientlyProbed is the outcome of a [PatientProbe]. One that nobody waits for any more is ignored.
type PatientlyProbed struct {
	Subject string
	Pings   int
	Answers int // in time or late
	Late    int // of the answers

	ControlsAsked    int // 0 when the answers told enough before
	ControlsAnswered int // in time
}

func (PatientProbe) effect()             {}
func (in PatientlyProbed) input(c *Core) { c.patientlyProbed(in) }

// blamed notes that r was accused.
func (c *Core) blamed(r *row, accuser string) {
	if c.cfg.Verdicts == nil || c.cfg.Verdicts.Probation == 0 || r.fact.local || !r.fact.state.held() {
		return
	}
	p := &r.past
	p.blames = slices.DeleteFunc(p.blames, func(b blame) bool { return b.accuser == accuser || !c.lately(b) })
	if len(p.blames) == 0 {
		p.patient.answered = 0 // it was well in between
	}
	p.blames = append(p.blames[max(0, len(p.blames)-maxBlames+1):], blame{accuser, c.now})
}

func (c *Core) lately(b blame) bool { return c.now-b.at <= blameWindow*c.cfg.Verdicts.ProbeInterval }

// blamers are the members that have accused r lately and are not accused themselves; nil when they are too few to mean anything.
func (c *Core) blamers(r *row) (names []string) {
	for _, b := range r.past.blames {
		if m := c.table.get(b.accuser); m != nil && m.fact.state == Alive && c.lately(b) {
			names = append(names, m.fact.name)
		}
	}
	if len(names) < max(leastBlamers, min(enoughBlamers, c.heldCount()/2)) {
		return nil
	}
	return names
}

// doubters are the blamers of r if this node may hold it failed though it refutes. When many members are accused by many, or fail now, it is the network
// and not they.
func (c *Core) doubters(r *row) []string {
	names := c.blamers(r)
	if names == nil || c.self == nil || c.self.fact.state != Alive || c.condition != Connected || r.phase != phaseAlive && r.phase != phaseAccused {
		return nil
	}
	many := 0
	for _, m := range c.table.rows {
		if len(m.past.blames) >= leastBlamers && c.blamers(m) != nil {
			many++
		}
	}
	if many > max(1, c.heldCount()/10) || c.manyFell(c.now, true) {
		return nil
	}
	return names
}

// doubtful begins to look patiently at r, which has refuted once more, if many have accused it lately.
func (c *Core) doubtful(r *row) {
	p := &r.past.patient
	if len(r.past.blames) < leastBlamers || p.at != 0 && c.now-p.at < patientEvery<<p.answered*c.cfg.Verdicts.ProbeInterval || c.blamers(r) == nil {
		return
	}
	underWay := 0
	for _, m := range c.table.rows {
		if m.past.patient.underWay && c.now-m.past.patient.at < patientTakes {
			underWay++
		}
	}
	if underWay >= maxPatient {
		return
	}
	p.at = c.now
	if c.doubters(r) != nil {
		c.lookPatiently(r)
	}
}

func (c *Core) lookPatiently(r *row) {
	r.past.patient.underWay = true
	c.effects = append(c.effects, PatientProbe{Target{r.fact.name, r.fact.addr}, c.controls(r, r.fact.inc)})
}

// patientlyProbed takes the outcome of a patient look.
func (c *Core) patientlyProbed(in PatientlyProbed) {
	r := c.table.get(in.Subject)
	if r == nil || !r.past.patient.underWay {
		return
	}
	p := &r.past.patient
	first := cmp.Or(p.before, &PatientlyProbed{})
	in.Pings, in.Answers, in.Late = in.Pings+first.Pings, in.Answers+first.Answers, in.Late+first.Late
	p.underWay, p.before, p.at = false, nil, c.now
	switch late := 2*in.Late > in.Answers; {
	case late && in.Late > 1, in.Answers*manyAnswers > in.Pings:
		p.answered = min(p.answered+1, maxPatientDoublings)
		return
	case late, in.Answers*tooFewAnswers > in.Pings, in.Pings < fewestPings:
		return
	case 2*in.ControlsAnswered <= in.ControlsAsked: // this node itself is late, or cut off
		return
	}
	switch doubters := c.doubters(r); {
	case doubters == nil:
	case first.Pings == 0:
		p.answered, p.before = 0, &in
		c.lookPatiently(r)
	default:
		c.doubt(r, doubters, in)
	}
}

// doubt holds r failed, on probation.
func (c *Core) doubt(r *row, doubters []string, in PatientlyProbed) {
	v := c.cfg.Verdicts
	r.trial = trial{takes: v.Probation << maxDoublings, clean: c.now}
	why := reason.Unreliable{Accusers: doubters, Within: blameWindow * v.ProbeInterval, Pings: in.Pings, Answers: in.Answers}
	c.turn(r, phaseProbation, r.fact.inc, EntryUnreliable, SourceRule, why, doubters...)
	r.past.flaps, r.past.patient.answered = max(r.past.flaps, maxDoublings+1), 0
	c.totals.tally.Unreliable++
	c.totals.tally.Probations++
	c.write(EntryProbation, r.fact, r.fact.inc, "", SourceRule, reason.Probation{Takes: r.trial.takes})
}
