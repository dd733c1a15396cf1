package httpapi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/usertext/words"
	"heartbeat/membership"
)

// story puts an answer about a member into words.
type story struct {
	why   *Why
	cases []*caseInJournal // oldest first
	lines []string
}

// tell returns the story, a line for each thing to know.
func (s *story) tell() []string {
	switch {
	case s.why.Member == nil:
		s.removed()
	case s.why.Member.State == membership.Suspect.String():
		s.suspect()
	case s.why.Member.State == membership.Failed.String():
		s.failed()
	case s.why.Member.State == membership.Left.String():
		s.left()
	default:
		s.alive()
	}
	s.reservations()
	return s.lines
}

func (s *story) say(format string, args ...any) {
	s.lines = append(s.lines, fmt.Sprintf(format, args...))
}

// heading says what is known now and by whom.
func (s *story) heading(state string) {
	m := s.why.Member
	who := "according to " + s.why.Node
	if m.Local {
		who = "according to the node itself"
	}
	inc := "incarnation not known yet"
	if m.Incarnation != 0 {
		inc = fmt.Sprintf("incarnation %d", m.Incarnation)
	}
	s.say("%s %s %s (%s), %s. Times are from %s's clock.", m.Name, state, moment(m.Since), inc, who, s.why.Node)
}

// last is the latest case, or nil.
func (s *story) last() *caseInJournal {
	if len(s.cases) == 0 {
		return nil
	}
	return s.cases[len(s.cases)-1]
}

// turning is the entry that brought the member into its state, or nil.
func (s *story) turning(kinds ...string) *JournalEntry {
	for i := len(s.why.Evidence) - 1; i >= 0; i-- {
		if e := &s.why.Evidence[i]; slices.Contains(kinds, e.Kind) {
			return e
		}
	}
	return nil
}

func (s *story) failed() {
	s.heading("has been failed since")
	s.failure()
	if e := s.turning(kindProbation); s.why.Member.Probation && e != nil {
		s.say("It is on probation since %s: %s.", moment(e.At), e.Note)
		return
	}
	s.say("%s has not heard from it since.", s.why.Node)
}

// failure tells how the member came to be held failed.
func (s *story) failure() {
	end := s.turning(kindVerdict, kindFailed, kindUnreliable)
	c := s.last()
	switch {
	case end == nil:
		s.say("%s's journal no longer covers the failure.", s.why.Node)
	case end.Kind == kindUnreliable:
		s.say("It is running but unreliable: %s.", inWords(end))
	case end.Via == membership.SourceMemory.String() && end.By == s.why.Node:
		s.say("It was a member before %s restarted, and has not come back.", s.why.Node)
	case end.Via == membership.SourceMemory.String():
		s.say("%s did not observe the failure: it learned of it from %s records, at %s. Ask %s.", s.why.Node, whose(end.By), moment(end.At), cmp.Or(end.By, "a node that was running then"))
	case c == nil || c.end != end:
		s.say("%s saw no accusation: another node reported the failure through memberlist.", s.why.Node)
	default:
		s.accusation(c)
		s.findings(c)
		s.decision(c)
	}
}

func whose(name string) string {
	if name == "" {
		return "another node's"
	}
	return name + "'s"
}

// accusation tells who began, and who else accused it.
func (s *story) accusation(c *caseInJournal) {
	var first, later []string
	for _, a := range c.Accusers {
		switch {
		case a.Late:
		case len(first) == 0:
			first = append(first, a.By)
		default:
			later = append(later, a.By)
		}
	}
	at := moment(c.Began)
	if c.absent != nil {
		s.say("At %s %s noted: %s.", moment(c.absent.At), s.why.Node, inWords(c.absent))
		return
	}
	if len(first) == 0 {
		if len(c.Testimonies) == 0 {
			s.say("No accusation reached %s.", s.why.Node)
			return
		}
		s.say("Witnesses reported it unresponsive, starting at %s; the accusation itself did not reach %s, or is not in its journal any more.", at, s.why.Node)
		return
	}
	also := ""
	if len(later) > 0 {
		also = fmt.Sprintf(" %s accused it as well.", words.List(later))
	}
	if c.silence != nil {
		s.say("At %s %s probed all members, because few were answering: %s.%s It may be cut off itself: ask another node.", moment(c.silence.At), s.why.Node, inWords(c.silence), also)
		return
	}
	s.say("Accused by %s at %s.%s", first[0], moment(c.Accusers[0].At), also)
}

// findings tells what witnesses found.
func (s *story) findings(c *caseInJournal) {
	waits, has := "waits", "has"
	if c.end != nil {
		waits, has = "had to wait", "had"
	}
	if in := inTime(c.Testimonies); slices.Equal(in, []string{s.why.Node}) {
		s.say("%s's own probe got no answer, and no other witness confirmed that.", s.why.Node)
	} else if len(in) > 0 {
		who, whose := "witness "+in[0], "its"
		if len(in) > 1 {
			who, whose = "witnesses "+words.List(in), "their"
		}
		if c.end != nil && c.end.refused {
			s.say("Confirmed by the %s.", who)
		} else {
			s.say("Confirmed by the %s, whose probes got no answer while most of %s control probes succeeded.", who, whose)
		}
	}
	if n := len(c.Abstentions); n > 0 {
		s.say("%s itself abstained %s: its control probes failed too, so the fault may be its own.", s.why.Node, words.Times(n))
	}
	if n := len(c.Answers); n > 0 {
		s.say("%s's own probe of it was answered %s, the last time %s after the accusation.", s.why.Node, words.Times(n), span(afterOf(c.Answers[n-1])))
	}
	gone := c.end != nil && c.end.refused // then nothing of that made it wait
	if c.heard != nil && !gone {
		s.say("%s noted: %s. A verdict %s until it %s been silent for longer.", s.why.Node, inWords(c.heard), waits, has)
	}
	if c.accepted != nil {
		s.say("%s noted: %s (verdict.stall).", s.why.Node, inWords(c.accepted))
	}
	if c.stalled != nil && !gone {
		s.say("%s noted: %s.", s.why.Node, inWords(c.stalled))
	}
	if in := inTime(c.Hearers); len(in) > 0 && !gone {
		s.say("Its packets still reached %s after the accusation: it may only be slow, so a verdict %s as long as memberlist would.", words.List(in), waits)
	}
	if c.held != nil {
		s.say("At %s %s held back the failure: %s.", moment(c.held.At), s.why.Node, inWords(c.held))
	}
}

// decision tells who decided that it failed.
func (s *story) decision(c *caseInJournal) {
	took := span(c.end.At.Sub(c.Began))
	if c.Outcome == kindVerdict {
		if c.end.noQuorum {
			s.say("The verdict came %s after the accusation, without a quorum of witnesses: %s.", took, inWords(c.end))
		} else {
			s.say("Enough witnesses agreed, and %s's own last probe was not answered: the verdict came %s after the accusation.", s.why.Node, took)
		}
		if c.end.refused {
			s.say("The process is gone, so the short timeout verdict.restart applied: %s.", membership.ProcessGone)
		}
		return
	}
	if c.silence != nil && c.end.Via == membership.SourceRule.String() {
		s.say("That lasted for %s, memberlist's longest suspicion timeout; then %s declared it failed.", took, s.why.Node)
		return
	}
	if c.HeldBack != nil {
		s.say("It did not refute that in time: %s accepted memberlist's decision %s after the first report.", s.why.Node, took)
		return
	}
	if c.end.Via == membership.SourceRule.String() {
		s.say("%s decided alone that it failed, %s after the accusation: %s.", s.why.Node, took, inWords(c.end))
		return
	}
	how := ""
	if s.why.Detector == gossip.DetectorVerdicts {
		how = " without a quorum of witnesses"
	}
	s.say("It did not refute that for %s; then memberlist decided%s that it failed.", took, how)
}

func (s *story) suspect() {
	s.heading("has been suspect since")
	c := s.last()
	if c == nil || c.end != nil {
		s.say("%s's journal no longer covers the accusation.", s.why.Node)
	} else {
		s.accusation(c)
		s.findings(c)
		if c.silence != nil {
			s.say("It becomes alive again as soon as it answers.")
			return
		}
	}
	if e := s.turning(kindUnreachable); s.why.Member.Unreachable && e != nil {
		s.say("It has been unreachable since %s: %s.", moment(e.At), e.Note)
	}
	if rules := s.why.Rules; rules != nil && rules.Quorum > 0 {
		said := 0
		if c != nil {
			said = len(c.Testimonies)
		}
		patience := span(time.Duration(rules.PatienceMS*float64(time.Millisecond))) + " since the accusation"
		if rules.PatienceMS == 0 {
			patience = "this node's own last probe"
		}
		s.say("It becomes alive again if it refutes. A verdict needs %d witnesses (%d testified) and %s.",
			rules.Quorum, said, patience)
		return
	}
	s.say("It becomes alive again if it refutes. Otherwise it is declared failed after memberlist's suspicion timeout.")
}

func (s *story) alive() {
	s.heading("has been alive since")
	if via := s.why.Member.Via; via != "" {
		s.say("It does not answer %s's direct pings, but it answers via %s. `heartbeat links` shows the links that are cut.", s.why.Node, via)
	}
	if e := s.turning(kindJoined, kindOverturned, kindRefuted, kindLapsed); e != nil && e.Kind != kindRefuted && len(s.cases) == 0 {
		s.say("At %s %s noted: %s.", moment(e.At), s.why.Node, inWords(e))
	}
	c := s.last()
	if c == nil {
		s.say("Nobody has accused it since %s.", moment(s.why.JournalSince))
		return
	}
	if n := len(s.cases); n > 1 {
		s.say("It was accused %s since %s. The last time:", words.Times(n), moment(s.why.JournalSince))
	}
	s.accusation(c)
	s.findings(c)
	s.rescue(c)
}

// rescue tells how a member that was accused came to be alive.
func (s *story) rescue(c *caseInJournal) {
	back := s.turning(kindJoined, kindOverturned, kindRefuted, kindLapsed)
	switch {
	case c.end == nil:
		s.say("The outcome is still open.")
	case c.Outcome == kindRefuted:
		s.say("It refuted that %s later with incarnation %d.", span(c.end.At.Sub(c.Began)), c.end.Incarnation)
	case c.Outcome == kindLapsed:
		if c.silence != nil || c.end.Note == membership.PresentInRoll {
			s.say("%s later %s noted: %s.", span(c.end.At.Sub(c.Began)), s.why.Node, inWords(c.end))
			return
		}
		s.say("That was neither confirmed nor refuted for %s, so it was dropped.", span(c.end.At.Sub(c.Began)))
	case c.Outcome == kindVerdict, c.Outcome == kindFailed:
		s.decision(c)
		switch {
		case back == nil || !back.At.After(c.end.At):
		case back.Kind == kindOverturned:
			s.say("%s later that was overturned: %s.", span(back.At.Sub(c.end.At)), inWords(back))
		default:
			s.say("%s later %s noted: %s.", span(back.At.Sub(c.end.At)), s.why.Node, inWords(back))
		}
	default:
		s.say("%s later %s noted: %s.", span(c.end.At.Sub(c.Began)), s.why.Node, inWords(c.end))
	}
}

func (s *story) left() {
	e := s.turning(kindForcedOut, kindLeft)
	if !s.why.Member.ForcedOut {
		s.heading("left at")
		if e != nil && e.Via == membership.SourceMemory.String() {
			s.say("It left gracefully; %s learned that from %s records.", s.why.Node, whose(e.By))
		} else {
			s.say("It left gracefully; it did not fail.")
		}
		return
	}
	s.heading("has been marked as left since")
	by := ""
	if e != nil && e.By != "" {
		by = " at " + e.By
	}
	s.say("An operator%s forced it out. It had failed before that:", by)
	s.failure()
}

func (s *story) removed() {
	e := s.turning(kindRemoved, kindForcedOut, kindLeft, kindFailed, kindVerdict)
	s.say("%s is no longer in the member list of %s.", s.why.Name, s.why.Node)
	if e == nil {
		return
	}
	s.say("At %s %s noted: %s.", moment(e.At), s.why.Node, inWords(e))
	if c := s.last(); c != nil && (c.Outcome == kindFailed || c.Outcome == kindVerdict) {
		s.failure()
	}
}

// reservations says why not all of it may be true.
func (s *story) reservations() {
	switch s.why.Condition {
	case membership.Minority.String(), membership.Isolated.String():
		s.say("But %s is not part of a majority (%s): it may itself be the one that is cut off.", s.why.Node, s.why.Condition)
	case membership.Degraded.String():
		s.say("But %s is degraded, so its findings may be late.", s.why.Node)
	}
	if m := s.why.Member; m != nil && s.why.JournalSince.After(m.FirstSeen) {
		s.say("%s's journal about it begins at %s; earlier events are not shown.", s.why.Node, moment(s.why.JournalSince))
	}
}

// inTime returns who spoke before the case ended, and when the last of them did.
func inTime(said []Statement) (by []string) {
	for _, st := range said {
		if !st.Late {
			by = append(by, st.By)
		}
	}
	return by
}

func afterOf(st Statement) time.Duration {
	return time.Duration(st.AfterMS * float64(time.Millisecond))
}

// inWords is what an entry says.
func inWords(e *JournalEntry) string {
	return cmp.Or(e.Note, strings.TrimSpace(e.Kind+" "+e.By))
}

func moment(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// span writes a duration with as many digits as tell something.
func span(d time.Duration) string {
	switch d = d.Round(time.Millisecond); {
	case d < time.Second:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	case d < 100*time.Second:
		return fmt.Sprintf("%.2f s", d.Seconds())
	}
	return d.Round(time.Second).String()
}
