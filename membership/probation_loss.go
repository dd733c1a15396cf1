package membership

import (
	"cmp"
	"slices"
	"time"
)

// A member that receives only a fifth of its packets still learns of every accusation, because gossip is repeated, and
// refutes it. It stays alive, and requests to it time out. The symptom is repeated accusations. A
// slow member has the same symptom, and so does one whose accusers are at fault. So a witness that sees the symptom
// runs an extended ("patient") probe: many pings, with late acks counted. If most go unanswered while control probes
// are answered in time, it tells all members. A quorum of such reports puts the member on probation in every view
// (rule 11). These witnesses are those of incarnation 0, because the member keeps refuting.
//
// The timing of acks matters as well as their number. A member with packet loss answers in time or not at all. A slow
// member answers late, and may also lose pings when its socket buffer overflows.
//
// The extended probe follows two refutations, or accusations by three nodes, within two minutes. Some witness must get
// an answer; otherwise the cause is cut links. This probation lasts twice verdict.probation. It keeps a nearly deaf
// member out of service (the trial "deaf").

const (
	// blameWindow is how long accusers are counted, in probe intervals. Each member is probed about once per interval.
	blameWindow = 120
	// maxBlames bounds how many accusers of one member are remembered.
	maxBlames = 16
	// enoughBlamers is how many different recent accusers make a member widely accused.
	enoughBlamers = 3
	// patientEvery is the minimum number of probe intervals between extended probes of a member. It doubles each time
	// the member answers, up to maxPatientDoublings times, so that a permanently slow member is not probed constantly.
	patientEvery        = 10
	maxPatientDoublings = 6
	// maxPatient limits the extended probes in progress, and patientTakes the duration of each.
	maxPatient   = 16
	patientTakes = 3 * time.Minute
	// A member that answers at most one in tooFewAnswers pings is marked failed. One that answers more than one in
	// manyAnswers is healthy or slow, and one whose acks are mostly late is slow. A single late ack may have been
	// relayed, or be all that survived in a slow member's buffer. Like any other result, it is inconclusive, and the
	// probe is soon repeated.
	tooFewAnswers = 4
	manyAnswers   = 2
	// fewestPings is the minimum number of pings for a conclusion. A silent member gets eight, but the owner may not
	// count them all.
	fewestPings = 6
	// mostPings ends a series of inconclusive probes.
	mostPings = 48
)

// blame is the last accusation by one accuser.
type blame struct {
	accuser string
	at      time.Duration
	inc     uint32
	again   bool // the member had refuted another recent accusation
	lossy   bool // in a witness's report: some pings were answered, so the link is not simply cut
}

// patience is the state of this node's extended probes of a member.
type patience struct {
	at       time.Duration // when the latest began, or was over; 0 = never
	underWay bool
	answered int // how often in a row it answered
	// before is the failed first probe, while a second one is in progress. Under 25% packet loss, one probe in twelve
	// fails by chance.
	before *PatientlyProbed
}

// PatientProbe asks the owner to ping the subject many times, wait for late acks too, and report the counts with
// [PatientlyProbed]. Unless the first acks are conclusive, the owner also pings each control once, with the normal
// timeout. At most 16 are in progress at a time, and one without a result after three minutes is abandoned.
type PatientProbe struct {
	Subject  Target
	Controls []Target // at most Verdicts.Controls
}

// PatientlyProbed is the result of a [PatientProbe]. It is ignored if the core no longer waits for it.
type PatientlyProbed struct {
	Subject string
	Pings   int
	Answers int // in time or late
	Late    int // of the answers

	ControlsAsked    int // 0 if the subject's acks were conclusive
	ControlsAnswered int // in time
}

// Doubt reports that Witness found that Subject answers few pings. As an effect, it asks the owner to bring this node's
// report to every member, where it is an input.
type Doubt struct {
	Subject, Witness string
	Pings, Answers   int
}

func (Doubt) effect()                    {}
func (in Doubt) input(c *Core)           { c.doubted(in) }
func (PatientProbe) effect()             {}
func (in PatientlyProbed) input(c *Core) { c.patientlyProbed(in) }

// blamed notes that r was accused.
func (c *Core) blamed(r *row, accuser string) {
	if !c.mayGoOnProbation(r) {
		return
	}
	p := &r.past
	entry := blame{accuser: accuser, at: c.now, inc: r.suspicion.inc}
	entry.again = slices.ContainsFunc(p.blames, func(b blame) bool { return b.inc < entry.inc && c.lately(b) })
	p.blames = c.renew(p.blames, entry)
	if len(p.blames) == 1 && !entry.again {
		p.patient.answered = 0 // it was healthy in between
	}
}

// renew puts the entry at the end of a bounded list, and drops the entries that have expired.
func (c *Core) renew(list []blame, entry blame) []blame {
	list = slices.DeleteFunc(list, func(b blame) bool { return b.accuser == entry.accuser || !c.lately(b) })
	return append(list[max(0, len(list)-maxBlames+1):], entry)
}

func (c *Core) lately(b blame) bool { return c.now-b.at <= blameWindow*c.cfg.Verdicts.ProbeInterval }

// recent returns the members of a list whose entry has not expired, and that are not accused themselves.
func (c *Core) recent(list []blame) (names []string) {
	for _, b := range list {
		if m := c.unaccused(b.accuser); m != nil && c.lately(b) {
			names = append(names, m.fact.name)
		}
	}
	return names
}

// blamers returns r's recent accusers, or nil if they are too few.
func (c *Core) blamers(r *row) []string {
	if names := c.recent(r.past.blames); len(names) >= enoughBlamers {
		return names
	}
	return nil
}

// oftenAccused reports whether r deserves an extended probe. One accuser can be enough, because in a large cluster most
// accusations come from the member's neighbors in the ring.
func (c *Core) oftenAccused(r *row) bool {
	repeated := func(b blame) bool { return b.again && c.lately(b) && c.unaccused(b.accuser) != nil }
	return slices.ContainsFunc(r.past.blames, repeated) || c.blamers(r) != nil
}

// mayDoubt reports whether this node may testify that r is unreliable. It may not if many members are widely accused or
// failing, which indicates a network fault.
func (c *Core) mayDoubt(r *row) bool {
	if !c.oftenAccused(r) || c.condition != Connected || !slices.Contains(c.panel(r, 0).witnesses, c.self) {
		return false
	}
	many := 0
	for _, m := range c.table.rows {
		if c.blamers(m) != nil {
			many++
		}
	}
	return many <= max(1, c.heldCount()/10) && !c.manyFell(c.now, true)
}

// doubtful starts an extended probe of r, which has just refuted, if it is often accused.
func (c *Core) doubtful(r *row) {
	p := &r.past.patient
	if c.inMassFailure() || p.underWay && c.now-p.at < patientTakes {
		return
	}
	if p.at != 0 && c.now-p.at < patientEvery<<p.answered*c.cfg.Verdicts.ProbeInterval || !c.oftenAccused(r) {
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
	if c.mayDoubt(r) {
		c.probeExtended(r)
	}
}

func (c *Core) probeExtended(r *row) {
	r.past.patient.underWay = true
	c.effects = append(c.effects, PatientProbe{r.target(), c.controls(r, r.fact.inc)})
}

// patientlyProbed handles the result of an extended probe.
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
	case late, in.Pings-first.Pings < fewestPings:
		return
	case in.Answers*tooFewAnswers > in.Pings:
		if in.Pings < mostPings && c.mayDoubt(r) {
			p.before = &in
			c.probeExtended(r)
		}
		return
	case 2*in.ControlsAnswered <= in.ControlsAsked: // this node itself is late, or cut off
		return
	}
	switch {
	case !c.mayDoubt(r):
	case first.Pings == 0:
		p.answered, p.before = 0, &in
		c.probeExtended(r)
	default:
		doubt := Doubt{Subject: r.fact.name, Witness: c.cfg.Self, Pings: in.Pings, Answers: in.Answers}
		c.effects = append(c.effects, doubt)
		c.addDoubt(r, c.self, doubt)
	}
}

// doubted records another witness's report.
func (c *Core) doubted(in Doubt) {
	if r := c.table.get(in.Subject); r != nil {
		if w := c.witness(r, in.Witness); w != nil {
			c.addDoubt(r, w, in)
		}
	}
}

func (c *Core) mayGoOnProbation(r *row) bool {
	return c.cfg.Verdicts != nil && c.cfg.Verdicts.Probation > 0 && r != c.self && (r.phase == phaseAlive || r.phase == phaseAccused)
}

func (c *Core) addDoubt(r, witness *row, in Doubt) {
	if c.mayGoOnProbation(r) && c.panel(r, 0).admits(witness) {
		r.past.doubts = c.renew(r.past.doubts, blame{accuser: witness.fact.name, at: c.now, lossy: in.Answers > 0})
		c.decideUnreliable(r, in)
	}
}

// doubtingQuorum returns the witnesses that recently found r unreliable, or nil if they are no quorum. If none of
// them got any answer, their links are cut, and r refutes over others (rule 2).
func (c *Core) doubtingQuorum(r *row) []string {
	if !slices.ContainsFunc(r.past.doubts, func(b blame) bool { return b.lossy }) {
		return nil
	}
	if names, p := c.recent(r.past.doubts), c.panel(r, 0); p.standing == majority && len(names) >= p.needs {
		return names
	}
	return nil
}
