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

type oracle struct{ members [5]observed }

// observed is what one node has been told, and has said, about a member. A time of 0 means never.
type observed struct {
	state       State
	suspectedAt time.Duration
	reportedAt  time.Duration // by memberlist, as failed
	missedAt    time.Duration // first silent in a roll call
	answeredAt  time.Duration // a probe of this node
	silentAt    time.Duration // in any probe of this node since that answer
	finalAt     time.Duration // in a final probe since that answer
	finals      int           // silent final probes since it became suspect
	doubters    []string
	accusations map[uint32]*accusation
}

// accusation is the evidence that a node was given at one incarnation.
type accusation struct {
	at, lastPacket time.Duration
	witnesses      []string
	refused        bool
	stalled        bool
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
		m.answeredAt, m.silentAt, m.finalAt = now, 0, 0
	}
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
	for _, e := range effects {
		n.reached["effect "+reflect.TypeOf(e).Name()]++
		n.checkEffect(e)
	}
}

func (n *node) record(in Input) {
	switch in := in.(type) {
	case Accused:
		n.about(in.Subject).accusation(in.Incarnation, n.now)
	case Testified:
		a := n.about(in.Subject).accusation(in.Incarnation, n.now)
		a.witnesses = append(a.witnesses, in.Witnesses...)
		a.refused = a.refused || slices.Contains(in.Refused, true)
	case EngineFailed:
		n.about(in.Name).reportedAt = n.now
		n.about(in.Name).accusation(in.Incarnation, n.now)
	case Probed:
		m := n.about(in.Subject)
		a := m.accusation(in.Incarnation, n.now)
		controlled := in.ControlsAsked == 0 || 2*in.ControlsAnswered > in.ControlsAsked
		if !in.Answered && !in.Refused && !controlled { // rule 3: such a probe proves nothing
			return
		}
		m.probed(in.Answered, n.now)
		a.refused = a.refused || in.Refused
		switch {
		case in.Answered:
		case in.Last:
			m.finalAt = n.now
			m.finals++
		default:
			a.witnesses = append(a.witnesses, n.name)
		}
	case Checked:
		n.about(in.Subject).probed(in.Answered, n.now)
	case Accepted:
		if c, _ := n.core.Case(in.Subject); !c.Since.IsZero() && c.Incarnation == in.Incarnation {
			n.about(in.Subject).accusation(in.Incarnation, n.now).stalled = true
		}
	case Heard:
		m := n.about(in.Subject)
		if c, _ := n.core.Case(in.Subject); in.At.Before(c.Since) && !in.At.IsZero() && m.missedAt == 0 {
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
		for _, name := range in.Answering {
			n.about(name).missedAt = 0
		}
	case Doubt:
		n.about(in.Subject).doubters = append(n.about(in.Subject).doubters, in.Witness)
	case PatientlyProbed:
		if 2*in.Answers <= in.Pings {
			n.about(in.Subject).doubters = append(n.about(in.Subject).doubters, n.name)
		}
	}
}

func (n *node) checkEffect(e Effect) {
	switch e := e.(type) {
	case Changed:
		m := n.about(e.Member.Name)
		switch e.Kind {
		case ChangeSuspected:
			m.suspectedAt, m.finals = n.now, 0
		case ChangeFailed:
			n.checkVerdict(m, e.Change)
		case ChangeJoined:
			n.reached[n.profile+": "+cmp.Or(e.Cause, "joined")]++
		}
		m.state = e.Member.State
	case Reachability:
		if e.Member.Unreachable {
			n.reached[n.profile+": unreachable"]++
			n.require(n.about(e.Member.Name).silentAt != 0, "rule 4: %s is unreachable without a silent probe", e.Member.Name)
		}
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
		n.require(len(c.By) >= 2 || a.refused, "rule 4: %v are no quorum against %s", c.By, name)
		for _, witness := range c.By {
			n.require(slices.Contains(a.witnesses, witness), "rule 4: %s did not testify against %s", witness, name)
		}
		n.require(a.refused || 2*n.count(Alive) > n.count(Alive)+n.count(Suspect), "rule 4: no majority against %s", name)
	case "suspicion_timeout":
		n.require(m.reportedAt != 0, "rule 9: memberlist did not report %s", name)
		heldSince := m.reportedAt
		if m.missedAt != 0 {
			heldSince = min(heldSince, m.missedAt)
		}
		switch {
		case n.now-heldSince >= n.cfg.LongestSuspicion:
			kind = "report at the end of the hold"
		case n.count(Alive)+n.count(Suspect) == 2 && m.silentAt != 0 && !a.stalled:
			kind = "report in a pair"
		default:
			kind = "report confirmed"
			n.checkTimeout(name, a, m.suspectedAt)
			n.require(m.finalAt != 0, "rules 2 and 9: no final probe found %s silent after its answer at %v", name, m.answeredAt)
			restarts := slices.ContainsFunc(n.nodes, func(o *node) bool { return o.life > 1 }) // newcomers are not stable
			if 2*n.count(Alive) > len(n.nodes) && !restarts {
				witnesses := slices.Compact(slices.Sorted(slices.Values(a.witnesses)))
				n.require(m.finals+len(witnesses) >= 3, "rule 9: %s was silent for %v and in %d final probes", name, witnesses, m.finals)
			}
		}
	case "cut_off":
		n.require(m.missedAt != 0, "rules 2 and 10: %s answered the roll call", name)
		n.require(n.now-m.missedAt >= n.cfg.LongestSuspicion, "rule 10: %s is silent only since %v", name, m.missedAt)
		n.require(m.answeredAt <= m.missedAt || m.silentAt != 0, "rules 2 and 10: %s answered a probe at %v", name, m.answeredAt)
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
	if a.refused {
		notBefore(since+v.Restart, "rule 7")
		return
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
	for _, m := range n.oracle.members {
		if m.state == s {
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
