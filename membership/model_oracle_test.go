package membership

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
)

// This file is TestModel's oracle. It judges a core by its inputs, effects and exported methods, and shares no code
// with the rules.

type oracle struct {
	members   [maxNodes]observed
	pageAt    time.Duration // the latest page of a roll
	silenceAt time.Duration // the latest unanswered probe of any member
}

// observed is what one node has been told, and has said, about a member. A time of 0 means never.
type observed struct {
	state       State
	suspectedAt time.Duration
	reportedAt  time.Duration // by memberlist, as failed
	missedAt    time.Duration // first silent in an isolation check
	answeredAt  time.Duration // a probe of this node
	silentAt    time.Duration // in any probe of this node since that answer
	finalAt     time.Duration // in a final probe since that answer
	finals      int           // silent final probes since it became suspect
	outdated    bool          // that answer was to a probe from before the present suspicion
	doubters    []string
	accusations map[uint32]*accusation
}

// accusation is the evidence that a node was given at one incarnation.
type accusation struct {
	at, lastPacket time.Duration
	accusers       nameSet
	witnesses      nameSet
	refusers       nameSet // witnesses whose pings the host refused
	acceptors      nameSet // members whose connections the host accepted
	hearers        nameSet // members that still receive its packets
	refused        bool    // the refusers have been a quorum at some time
	stalled        bool    // the host accepted this node's connection
	slow           bool    // this node still receives its packets
}

// nameSet is a set of members.
type nameSet []string

func (s nameSet) has(name string) bool { return slices.Contains(s, name) }

func (s *nameSet) add(more ...string) {
	for _, name := range more {
		if name != "" && !s.has(name) {
			*s = append(*s, name)
		}
	}
}

// processGone reports whether refusals decide: they were a quorum, and no path is known to be open (rule 7).
func (a *accusation) processGone() bool {
	open := a.stalled && !slices.ContainsFunc(a.acceptors, a.refusers.has)
	return a.refused && !open
}

func (m *observed) accusation(inc uint32, now time.Duration) *accusation {
	if m.accusations == nil {
		m.accusations = map[uint32]*accusation{}
	}
	if m.accusations[inc] == nil {
		m.accusations[inc] = &accusation{at: now}
	}
	return m.accusations[inc]
}

func (m *observed) probed(answered bool, now time.Duration) {
	if m.silentAt = now; answered {
		m.answeredAt, m.silentAt, m.finalAt, m.outdated = now, 0, 0, false
	}
}

// answeredSinceCheck reports whether an answer has ended the member's silence in an isolation check.
func (m *observed) answeredSinceCheck() bool {
	return m.answeredAt > m.missedAt && m.silentAt == 0 && !m.outdated
}

func (n *node) require(ok bool, format string, args ...any) {
	if !ok {
		n.t.Fatalf("%s at %v (%s, %d nodes): %s\nrepeat with: go test ./membership -run TestModel -model.seed=%d",
			n.name, n.now, n.profile, len(n.nodes), fmt.Sprintf(format, args...), n.seed)
	}
}

// about returns the observations of a member. Names from a flood get a blank.
func (n *node) about(name string) *observed {
	if strings.HasPrefix(name, "stranger") {
		return &observed{}
	}
	return &n.oracle.members[n.named(name).id]
}

// observe records the input of one step and checks its effects.
func (n *node) observe(in Input, effects []Effect) {
	if *modelSeed >= 0 {
		n.tracef("%s %T%+v\n%s", n.name, in, in, strings.TrimSuffix(formatEffects(effects), "nothing\n"))
	}
	n.reached["input "+reflect.TypeOf(in).Name()]++
	n.record(in)
	n.countRefusals()
	for _, e := range effects {
		n.reached["effect "+reflect.TypeOf(e).Name()]++
		n.checkEffect(e)
	}
	// A step first applies what is due, so a verdict can precede an answer that arrives at its very deadline.
	if call, ok := in.(RollCall); ok {
		for _, name := range call.Answering {
			n.about(name).missedAt = 0
		}
	}
}

func (n *node) record(in Input) {
	switch in := in.(type) {
	case Accused:
		n.about(in.Subject).accusation(in.Incarnation, n.now).accusers.add(in.Accuser)
	case Testified:
		a := n.about(in.Subject).accusation(in.Incarnation, n.now)
		a.witnesses.add(in.Witnesses...)
		a.acceptors.add(in.AcceptedFrom)
		a.hearers.add(in.Hearers...)
		for i, refused := range in.Refused {
			if refused {
				a.refusers.add(in.Witnesses[i])
			}
		}
	case EngineFailed:
		n.about(in.Name).reportedAt = n.now
		n.about(in.Name).accusation(in.Incarnation, n.now)
	case RollReceived:
		n.oracle.pageAt = n.now
	case Probed:
		m := n.about(in.Subject)
		a := m.accusation(in.Incarnation, n.now)
		controlled := in.ControlsAsked == 0 || 2*in.ControlsAnswered > in.ControlsAsked
		if !in.Answered && !in.Refused && !controlled { // rule 3: such a probe proves nothing
			return
		}
		c, _ := n.core.Case(in.Subject)
		outdated := in.Answered && in.Incarnation < c.Incarnation && !m.answeredSinceCheck()
		m.probed(in.Answered, n.now)
		m.outdated = outdated
		if !in.Answered {
			n.oracle.silenceAt = n.now
		}
		switch {
		case in.Answered:
		case in.Last:
			m.finalAt = n.now
			m.finals++
		default:
			a.witnesses.add(n.name)
			if in.Refused {
				a.refusers.add(n.name)
			}
		}
	case Checked:
		n.about(in.Subject).probed(in.Answered, n.now)
	case Accepted:
		if c, _ := n.core.Case(in.Subject); !c.Since.IsZero() && c.Incarnation == in.Incarnation {
			a := n.about(in.Subject).accusation(in.Incarnation, n.now)
			a.stalled = true
			a.acceptors.add(n.name)
		}
	case Heard:
		m := n.about(in.Subject)
		switch c, _ := n.core.Case(in.Subject); {
		case m.missedAt != 0 || c.Since.IsZero():
		case in.At.IsZero():
			a := m.accusation(c.Incarnation, n.now)
			a.slow = a.slow || len(a.hearers) < 4 // a node keeps only four hearers
		case in.At.Before(c.Since):
			m.accusation(c.Incarnation, n.now).lastPacket = in.At.Sub(epoch)
		}
	case RollCall:
		for _, name := range in.Silent {
			if m := n.about(name); m.state.held() {
				m.missedAt = n.now
				c, _ := n.core.Case(name)
				m.accusation(c.Incarnation, n.now)
			}
		}
	case Doubt:
		n.about(in.Subject).doubters = append(n.about(in.Subject).doubters, in.Witness)
	case PatientlyProbed:
		if 2*in.Answers <= in.Pings {
			n.about(in.Subject).doubters = append(n.about(in.Subject).doubters, n.name)
		}
	}
}

// quorum is the number of testimonies that rule 4 demands now: five, or most of the unaccused members. A lone survivor
// has only its own.
func (n *node) quorum() int { return min(5, n.count(Alive)/2+1) }

// isQuorum reports whether enough of the witnesses are unaccused.
func (n *node) isQuorum(witnesses nameSet) bool {
	unaccused := n.others(func(o *node) bool { return witnesses.has(o.name) && n.about(o.name).state == Alive })
	if witnesses.has(n.name) {
		unaccused = append(unaccused, n)
	}
	return len(unaccused) >= n.quorum()
}

func (n *node) inMajority() bool { return n.count(Alive) > n.count(Suspect) }
func (n *node) inPair() bool     { return n.count(Alive)+n.count(Suspect) == 2 }

// countRefusals notes each quorum of refusals, because it stands even if its witnesses are accused later.
func (n *node) countRefusals() {
	for i := range n.nodes {
		if m := &n.oracle.members[i]; m.state == Suspect {
			for _, a := range m.accusations {
				a.refused = a.refused || len(a.refusers) > 0 && n.isQuorum(a.refusers)
			}
		}
	}
}

// checkQuorum checks that the witnesses allow the node to call a member unreachable or failed (rules 4 and 7).
func (n *node) checkQuorum(name string, a *accusation, witnesses nameSet) {
	if n.count(Alive) == 1 && a.processGone() { // the node's own probe confirms refusals whose witnesses it has lost
		return
	}
	n.require(n.inMajority() || a.processGone(), "rule 4: no majority against %s", name)
	n.require(n.isQuorum(witnesses), "rule 4: %v are no quorum of %d against %s", witnesses, n.quorum(), name)
	for _, witness := range witnesses {
		n.require(a.witnesses.has(witness), "rule 4: %s did not testify against %s", witness, name)
	}
	n.reach("eight witnesses", len(a.witnesses) >= 8)
	n.reach("quorum of five", n.quorum() == 5)
}

// marked reports whether a round can have marked the member: a page has just come, or this node has found it silent.
// The mark may be older by the given wait.
func (n *node) marked(m *observed, wait time.Duration) bool {
	latest := max(n.oracle.pageAt, m.silentAt)
	return latest != 0 && n.now-latest <= 4*n.cfg.Verdicts.ProbeInterval+wait
}

func (n *node) checkUnreachable(member Member) {
	m := n.about(member.Name)
	n.reached[n.profile+": unreachable"]++
	if n.marked(m, 0) {
		return
	}
	n.require(m.silentAt != 0, "rule 4: %s is unreachable without a silent probe", member.Name)
	if !n.inPair() {
		a := m.accusation(member.Incarnation, n.now)
		n.checkQuorum(member.Name, a, a.witnesses)
	}
}

// reach counts a situation that some run must get into.
func (n *node) reach(situation string, holds bool) {
	if holds {
		n.reached[n.profile+": "+situation]++
	}
}

func (n *node) checkEffect(e Effect) {
	switch e := e.(type) {
	case Changed:
		m := n.about(e.Member.Name)
		switch e.Kind {
		case ChangeSuspected:
			m.suspectedAt, m.finals = n.now, 0
			if e.By == nil { // a roll has no accuser
				m.accusation(e.Member.Incarnation, n.now)
			}
		case ChangeFailed:
			n.checkVerdict(m, e.Change)
		case ChangeJoined:
			n.reached[n.profile+": "+cmp.Or(e.Cause, "joined")]++
		}
		if m.state != Alive && e.Member.State == Alive { // a new suspicion may come at the same incarnation
			clear(m.accusations)
		}
		m.state = e.Member.State
		n.countRefusals()
	case Reachability:
		if e.Member.Unreachable {
			n.checkUnreachable(e.Member)
		}
	case Summon:
		n.require(len(e.To) <= 8, "rule 3: more than eight witnesses in %+v", e)
	case Probe:
		if e.Wait > 0 { // it is as long as three others (rule 9)
			n.about(e.Subject.Name).finals += 2
		}
		n.require(len(e.Controls) <= n.cfg.Verdicts.Controls, "rule 3: too many controls in %+v", e)
		n.require(e.Last || len(e.Controls) > 0, "rule 3: a witness probes without controls: %+v", e)
		n.require(e.Wait <= n.cfg.Verdicts.EngineTimeout, "rule 2: the probe waits too long: %+v", e)
	case Testify:
		n.require(len(e.Hearers) <= 4 && len(e.Witnesses) < len(n.nodes) && len(e.To) < len(n.nodes), "too long: %+v", e)
		if slices.Contains(e.Witnesses, n.name) {
			own := n.about(e.Subject).accusation(e.Incarnation, n.now).witnesses
			n.require(slices.Contains(own, n.name), "rule 3: it testifies without a silent probe: %+v", e)
		}
	}
}

// checkVerdict checks that the node had the right to declare a member failed.
func (n *node) checkVerdict(m *observed, c Change) {
	name, v, kind := c.Member.Name, n.cfg.Verdicts, c.Cause
	a := m.accusation(c.Member.Incarnation, n.now)
	n.require(name != n.name, "it declared itself failed")
	n.require(len(c.By) <= 16, "the verdict on %s names %d nodes", name, len(c.By))
	switch c.Cause {
	case "quorum":
		kind += " " + c.CauseArgs["evidence"]
		n.checkTimeout(name, a, max(m.suspectedAt, a.at))
		n.require(m.finalAt != 0, "rules 2 and 8: no final probe found %s silent after its answer at %v", name, m.answeredAt)
		n.require(n.now-m.finalAt <= v.Patience, "rule 8: the final probe of %s ended long ago, at %v", name, m.finalAt)
		n.checkQuorum(name, a, c.By)
	case "mass_failure":
		n.require(n.marked(m, v.EngineTimeout), "rule 14: no round has marked %s", name) // a confirmation can take so long
		n.require(n.now-n.oracle.silenceAt <= v.ProbeInterval, "rule 14: no probe of this node confirms the roll")
		n.require(n.now-m.answeredAt >= v.Silence-2*v.ProbeInterval, "rules 2 and 14: %s answered at %v", name, m.answeredAt)
	case "suspicion_timeout":
		n.require(m.reportedAt != 0, "rule 9: memberlist did not report %s", name)
		heldSince := m.reportedAt
		if m.missedAt != 0 {
			heldSince = min(heldSince, m.missedAt)
		}
		switch {
		case n.now-heldSince >= n.cfg.LongestSuspicion:
			kind = "report at the end of the hold"
		case n.inPair() && m.silentAt != 0 && !a.stalled:
			kind = "report in a pair"
			n.checkTimeout(name, a, m.suspectedAt)
		default:
			kind = "report confirmed"
			n.checkTimeout(name, a, m.suspectedAt)
			n.require(m.finalAt != 0, "rules 2 and 9: no final probe found %s silent after its answer at %v", name, m.answeredAt)
			restarts := slices.ContainsFunc(n.nodes, func(o *node) bool { return o.life > 1 }) // newcomers are not stable
			if 2*n.count(Alive) > len(n.nodes) && !restarts {
				n.require(m.finals+len(a.witnesses) >= 3,
					"rule 9: %s was silent for %v and in %d final probes", name, a.witnesses, m.finals)
			}
		}
	case "cut_off":
		n.require(m.missedAt != 0, "rules 2 and 10: %s answered the isolation check", name)
		n.require(n.now-m.missedAt >= n.cfg.LongestSuspicion, "rule 10: %s is silent only since %v", name, m.missedAt)
		n.require(!m.answeredSinceCheck(), "rules 2 and 10: %s answered a probe at %v", name, m.answeredAt)
	case "unreliable":
		n.require(v.Probation > 0 && len(c.By) >= 2, "rule 11: %v put %s on probation", c.By, name)
		for _, witness := range c.By {
			n.require(slices.Contains(m.doubters, witness), "rule 11: %s did not find %s unreliable", witness, name)
		}
	case "record":
		n.require(!c.Before.held(), "a record made %s fail, which was %v", name, c.Before)
	default:
		n.require(false, "%s failed for the unknown cause %q", name, c.Cause)
	}
	n.reached[n.profile+": "+kind]++
}

// checkTimeout checks that a verdict does not precede the timeout that the evidence calls for (rules 6 and 7).
func (n *node) checkTimeout(name string, a *accusation, since time.Duration) {
	v := n.cfg.Verdicts
	notBefore := func(due time.Duration, rule string) {
		n.require(n.now >= due, "%s: the verdict on %s, accused at %v, is not due until %v", rule, name, since, due)
	}
	if a.processGone() {
		notBefore(since+v.Restart, "rule 7")
		return
	}
	n.reach("refusals beside an open path", a.refused)
	n.reach("slow process", a.slow)
	if a.slow {
		notBefore(since+v.EngineTimeout, "rule 6, slow")
	}
	notBefore(since+v.Silence-2*v.ProbeInterval, "rule 6, silent")
	if v.SilenceGrows {
		notBefore(since+v.EngineTimeout, "rule 6, as memberlist")
	}
	if a.lastPacket != 0 { // times within 200 ms of each other count as the same
		notBefore(min(a.lastPacket, since)+v.Silence-200*time.Millisecond, "rule 6, last packet")
	}
	if a.stalled {
		notBefore(since+v.EngineTimeout+v.ProbeInterval, "rule 6, stalled")
	}
}

func (n *node) count(s State) (members int) {
	for i := range n.nodes {
		if n.oracle.members[i].state == s {
			members++
		}
	}
	return members
}

// checkDetection checks that dead members fail in bounded time, and that the caps hold.
func (n *node) checkDetection() {
	v := n.cfg.Verdicts
	round := time.Duration(len(n.nodes)) * v.ProbeInterval // until somebody accuses it
	for _, o := range n.others((*node).dead) {
		bound := round + v.Silence + v.ProbeInterval
		switch {
		case n.faults > 1: // memberlist's suspicion, the hold, and a stall before the death
			bound = round + 2*n.cfg.LongestSuspicion + v.EngineTimeout + v.ProbeInterval
		case o.status == killed:
			bound = round + v.Restart
		case len(n.nodes) == 2: // without a quorum, it waits for memberlist's report
			bound = round + max(v.Silence, v.EngineTimeout) + v.ProbeInterval
		}
		n.require(!n.about(o.name).state.held() || n.now-max(o.changed, n.changed) <= bound,
			"rules 8 to 10: %s died at %v and has not failed", o.name, o.changed)
	}
	n.require(n.core.View(epoch.Add(n.now)).Len() <= n.cfg.MaxMembers, "too many members")
	for _, o := range n.others(func(o *node) bool { return n.about(o.name).state == Suspect }) {
		c, _ := n.core.Case(o.name)
		n.require(len(c.Accusers) <= 16, "%s has %d accusers", o.name, len(c.Accusers))
		n.require(c.Patience <= n.cfg.Verdicts.PatienceMax, "rule 6: the timeout of %s is %v", o.name, c.Patience)
	}
}

// checkRecovery checks the end of a run: the node sees every running member as alive, and the journal is bounded.
func (n *node) checkRecovery() {
	if n.dead() {
		return
	}
	view := n.core.View(epoch.Add(n.now))
	for _, o := range n.nodes {
		m, _ := view.Member(o.name)
		n.require(m.State == n.about(o.name).state, "%s is %v, but subscribers were not told", o.name, m.State)
		n.require(o.dead() || m.State == Alive, "rules 1, 5 and 12: %s runs, but is %v", o.name, m.State)
		n.require(len(n.core.Journal(o.name)) <= n.cfg.JournalPerMember, "the journal of %s is too long", o.name)
	}
	n.require(len(n.core.Journal("")) <= n.cfg.JournalTotal, "the journal is too long")
}
