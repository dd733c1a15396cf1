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

func (g *Log) steps(s *suspicion) []oracle.SuspicionStep {
	n := &narrator{Log: g, s: s, subject: g.names[s.subject]}
	n.fault()
	n.accusation()
	n.testimony()
	n.verdict()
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
	e := n.s.events[0]
	if e.kind != suspected {
		n.origin(e)
		return
	}
	text := n.names[e.observer] + " suspects " + n.subject + incarnation(" (incarnation %d)", e)
	n.say(e.at, "accusation", text, n.known(n.dissemination(n.s)))
}

// origin says where a verdict began whose observer has recorded no suspicion. It may have copied another node's
// verdict, or have missed a refutation during the warm-up, which the trace does not cover.
func (n *narrator) origin(verdict event) {
	for _, earlier := range slices.Backward(n.suspicions()) {
		first := earlier.events[0]
		if earlier.subject != n.s.subject || first.kind != suspected || first.at > verdict.at {
			continue
		}
		decided := slices.ContainsFunc(earlier.events, func(e event) bool { return e.kind == failed && e.at <= verdict.at })
		if decided || first.incarnation == verdict.incarnation || verdict.incarnation == 0 {
			text := n.names[first.observer] + " suspects " + n.subject + incarnation(" (incarnation %d)", first)
			n.say(first.at, "accusation", text, "")
			return
		}
	}
	if fault, _ := n.cause(n.s); fault == nil || verdict.falsePositive {
		text := n.subject + " was suspected before time 0, in the warm-up" + incarnation(" (incarnation %d)", verdict)
		n.say(0, "accusation", text, "")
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
		n.say(e.at, "leave", n.subject+" is known to have left", n.known(p))
	case e.kind == lapsed:
		n.say(e.at, "lapse", n.names[e.observer]+" drops the suspicion", p.reached("alive"))
	case raised && !restarted:
		n.say(e.at, "refutation", n.subject+" refutes"+incarnation(" with incarnation %d", e), n.known(p))
		n.lateRefutation(ends)
	default:
		n.say(e.at, "return", n.subject+" is back"+incarnation(" with incarnation %d", e), n.known(p))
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

// known says how fast news spread, without the wait for a repair.
func (n *narrator) known(p spread) string {
	p = n.beforeRepair(n.s, p)
	if p.afterRepair > 0 {
		return fmt.Sprintf("%s, %d more after a repair", p.known(), p.afterRepair)
	}
	return p.known()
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
	verb := "see"
	if len(p.events) == 1 {
		verb = "sees"
	}
	return fmt.Sprintf("%s %s it %s by %s", p.nodes(), verb, state, moment(p.last()))
}
