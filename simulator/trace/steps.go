package trace

import (
	"cmp"
	"fmt"
	"slices"

	"heartbeat/simulator/oracle"
)

// narrator words one suspicion. Each step has one line, however many nodes took it.
type narrator struct {
	*Log
	s       *suspicion
	subject string
	told    []oracle.SuspicionStep
}

func (g *Log) steps(s *suspicion, all []*suspicion) []oracle.SuspicionStep {
	n := &narrator{Log: g, s: s, subject: g.names[s.subject]}
	n.fault()
	n.accusation()
	n.testimony()
	n.verdict()
	n.group(all)
	n.outcome()
	slices.SortStableFunc(n.told, func(a, b oracle.SuspicionStep) int { return cmp.Compare(a.At, b.At) })
	if _, found := s.verdict(); !found && !g.truncated {
		for i, step := range slices.Backward(n.told) {
			if step.Spread != "" {
				n.told[i].Spread += "; no verdict"
				break
			}
		}
	}
	return n.told
}

func (n *narrator) say(at float64, kind, text, spread string) {
	n.told = append(n.told, oracle.SuspicionStep{At: rounded(at), Kind: kind, Text: text, Spread: spread})
}

func (n *narrator) fault() {
	fault, repair := n.cause(n.s)
	if fault == nil {
		return
	}
	n.say(fault.T, "fault", actionText(fault), "")
	if repair == nil || repair.T > n.s.end() {
		return
	}
	// A node that refutes as it resumes needs no second line.
	refutations := n.s.firsts(refuted)
	if len(refutations) > 0 && moment(refutations[0].at) == moment(repair.T) {
		return
	}
	text := actionText(repair)
	if next := n.recurrence(repair); next != nil {
		text = "the fault lifts until " + moment(next.T)
	}
	n.say(repair.T, "repair", text, "")
}

func (n *narrator) accusation() {
	if e := n.s.events[0]; e.kind == suspected {
		text := n.names[e.observer] + " suspects " + n.subject + incarnation(" (incarnation %d)", e)
		n.say(e.at, "accusation", text, n.dissemination(n.s).known())
	}
}

func (n *narrator) testimony() {
	witnesses, marks := n.s.firsts(testified), n.s.firsts(unreachable)
	reach := ""
	if len(marks) > 0 {
		reach = n.among(n.s, marks).reached("unreachable")
	}
	switch {
	case len(witnesses) == 1:
		n.say(witnesses[0].at, "testimony", "1 witness testifies", reach)
	case len(witnesses) > 1:
		n.say(witnesses[0].at, "testimony", fmt.Sprintf("%d witnesses testify", len(witnesses)), reach)
	case len(marks) > 0:
		n.say(marks[0].at, "testimony", n.names[marks[0].observer]+" marks "+n.subject+" unreachable", reach)
	}
}

func (n *narrator) verdict() {
	verdicts := n.s.firsts(failed)
	if len(verdicts) == 0 {
		return
	}
	e, declares := verdicts[0], " declares "
	if e.falsePositive {
		declares = " wrongly declares "
	}
	text := n.names[e.observer] + declares + n.subject + " failed"
	if e.incarnation != n.s.events[0].incarnation { // a later accusation overtook the refutation
		text += incarnation(" (incarnation %d)", e)
	}
	n.say(e.at, "verdict", text, n.among(n.s, verdicts).reached("failed"))
}

// group tells of the members that one observer lost together with the subject, through the same fault.
func (n *narrator) group(all []*suspicion) {
	kind := unreachable
	if _, found := n.s.verdict(); found {
		kind = failed
	}
	own := n.s.firsts(kind)
	fault, _ := n.cause(n.s)
	if len(own) == 0 || fault == nil {
		return
	}
	lost := map[node][]event{n.s.subject: own}
	for _, other := range all {
		overlaps := other.start() <= n.s.end() && n.s.start() <= other.end()
		if !overlaps || lost[other.subject] != nil {
			continue
		}
		events := other.firsts(kind)
		if !slices.ContainsFunc(events, func(e event) bool { return e.observer == own[0].observer }) {
			continue
		}
		if its, _ := n.cause(other); its != nil && its.Text == fault.Text {
			lost[other.subject] = events
		}
	}
	if len(lost) == 1 {
		return
	}
	p := n.among(n.s, completions(lost))
	observer := n.names[p.events[0].observer]
	text := fmt.Sprintf("%s has %d members as %s", observer, len(lost), states[kind])
	if total := listed(all, p.events[0]); total > len(lost) {
		text = fmt.Sprintf("%s has %d as %s, %d by this fault", observer, total, states[kind], len(lost))
	}
	n.say(p.first(), "group", text, p.reached("the same"))
}

// listed counts the members that an event's observer has in that event's state at its time, whatever the cause.
func listed(all []*suspicion, at event) (count int) {
	for _, s := range all {
		inState := false
		for _, e := range s.events {
			if e.observer == at.observer && e.at <= at.at && e.kind != testified {
				inState = e.kind == at.kind
			}
		}
		if inState {
			count++
		}
	}
	return count
}

// completions returns the last event of each observer that has one about every subject.
func completions(bySubject map[node][]event) (last []event) {
	var all []event
	for _, events := range bySubject {
		all = append(all, events...)
	}
	slices.SortFunc(all, func(a, b event) int { return cmp.Or(byTime(a, b), cmp.Compare(a.observer, b.observer)) })
	counts := map[node]int{}
	for _, e := range all {
		counts[e.observer]++
		if counts[e.observer] == len(bySubject) {
			last = append(last, e)
		}
	}
	return last
}

// outcome tells how the suspicion ended. Only the nodes that had it can record that.
func (n *narrator) outcome() {
	ends := n.s.firsts(refuted, joined, lapsed, left)
	if len(ends) == 0 {
		return
	}
	p, e := spread{events: ends, of: len(ends) + n.s.doubters}, ends[0]
	restarted := n.restarted(n.s.subject, n.s.start(), e.at)
	raised := e.kind == refuted || e.incarnation > n.s.events[0].incarnation
	switch {
	case e.kind == left:
		n.say(e.at, "leave", n.subject+" is known to have left", p.known())
	case e.kind == lapsed:
		n.say(e.at, "lapse", n.names[e.observer]+" drops the suspicion", p.reached("alive"))
	case raised && !restarted:
		n.say(e.at, "refutation", n.subject+" refutes"+incarnation(" with incarnation %d", e), p.known())
		n.lateRefutation(ends)
	default:
		n.say(e.at, "return", n.subject+" is back"+incarnation(" with incarnation %d", e), p.known())
	}
}

// lateRefutation explains a verdict that follows the refutation: its observer had not received that yet.
func (n *narrator) lateRefutation(ends []event) {
	verdict, found := n.s.verdict()
	accusedAgain := verdict.incarnation > n.s.events[0].incarnation
	if !found || accusedAgain || verdict.at < ends[0].at {
		return
	}
	observer := n.names[verdict.observer]
	i := slices.IndexFunc(ends, func(e event) bool { return e.observer == verdict.observer })
	if i < 0 {
		n.say(verdict.at, "late", "the refutation has not reached "+observer, "")
		return
	}
	n.say(ends[i].at, "late", "the refutation reaches "+observer+" too late", "")
}

// incarnation is empty if the engine did not record one.
func incarnation(format string, e event) string {
	if e.incarnation == 0 {
		return ""
	}
	return fmt.Sprintf(format, e.incarnation)
}

func moment(t float64) string { return fmt.Sprintf("%.2fs", t) }

func (p spread) nodes() string {
	switch {
	case p.of == 0:
		return fmt.Sprint(len(p.events))
	case p.reachedAll() && p.of > 1:
		return fmt.Sprintf("all %d", p.of)
	}
	return fmt.Sprintf("%d of %d", len(p.events), p.of)
}

func (p spread) known() string {
	switch took := p.last() - p.first(); {
	case len(p.events) == 1:
		return p.nodes() + " knows"
	case took < 0.001:
		return p.nodes() + " know within 1 ms"
	case took < 1:
		return fmt.Sprintf("%s know after %.0f ms", p.nodes(), 1000*took)
	default:
		return fmt.Sprintf("%s know after %.2f s", p.nodes(), took)
	}
}

func (p spread) reached(state string) string {
	return fmt.Sprintf("%s at %s by %s", state, p.nodes(), moment(p.last()))
}
