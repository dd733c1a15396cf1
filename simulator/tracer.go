package simulator

import (
	"cmp"
	"io"
	"slices"
	"time"

	"heartbeat/membership"
	"heartbeat/simulator/clients"
	"heartbeat/simulator/oracle"
	"heartbeat/simulator/scenario"
	"heartbeat/simulator/trace"
)

// tracer writes the trace of one run; a nil one writes nothing.
type tracer struct {
	out   *trace.Writer
	sc    *scenario.Scenario
	lines []*timedLine // since the time that passed last: notes come late
}

type timedLine struct {
	at   time.Duration
	line trace.Line
}

func (t *tracer) add(at time.Duration, l trace.Line) {
	if !t.out.Full() {
		t.lines = append(t.lines, &timedLine{at, l})
	}
}

// passed writes what has been told up to now, in the order of time.
func (t *tracer) passed() {
	if t == nil {
		return
	}
	slices.SortStableFunc(t.lines, func(a, b *timedLine) int { return cmp.Compare(a.at, b.at) })
	for _, l := range t.lines {
		t.out.Write(l.at, l.line)
	}
	t.lines = nil // one second of a mass failure has several lines for each pair of nodes
}

func newTracer(w io.Writer, sc *scenario.Scenario) *tracer {
	return &tracer{out: trace.NewWriter(w, 0), sc: sc}
}

func (t *tracer) began(agreed time.Duration) {
	if t != nil {
		t.add(0, trace.Line{Kind: trace.KindBegin, Text: "all nodes list each other as alive, " + agreed.Round(time.Millisecond).String() + " after the first start"})
	}
}

func (t *tracer) acted(a scenario.Action) {
	if t == nil {
		return
	}
	l := trace.Line{Kind: trace.KindAction, Text: a.Verb.String() + ": " + t.sc.DescribeStep(a.Step)}
	if a.Fault != nil {
		for _, i := range concerned(a.Fault) {
			l.Nodes = append(l.Nodes, scenario.NodeName(i))
		}
	} else {
		l.Nodes = []string{scenario.NodeName(a.Node)}
	}
	t.add(a.At, l)
}

// concerned are the nodes that a fault is about; none means all.
func concerned(f *scenario.Fault) []int {
	return slices.Concat(f.Nodes, slices.Concat(f.Parts...), f.Via, f.From, f.To)
}

func (t *tracer) observed(at time.Duration, observer int, c membership.Change, falsePositive bool) {
	if t == nil {
		return
	}
	l := trace.Line{Kind: c.Kind.String(), Observer: scenario.NodeName(observer), Subject: c.Member.Name, Incarnation: c.Member.Incarnation, By: c.By}
	l.FalsePositive = falsePositive
	if c.Cause == "quorum" || c.Cause == "mass_failure" {
		l.Timeout = timeoutOf(oracle.Example{Evidence: c.CauseArgs["evidence"]})
	}
	if c.Kind == membership.ChangeCondition {
		l.Condition = c.Condition.String()
	}
	switch c.Kind {
	case membership.ChangeCondition, membership.ChangeConflict, membership.ChangeFailed, membership.ChangeMerged:
		l.Text = c.Reason
	}
	t.add(at, l)
}

func (t *tracer) accused(at time.Duration, observer int, subject string, incarnation uint32) {
	if t != nil {
		t.add(at, trace.Line{Kind: trace.KindProbeFailed, Observer: scenario.NodeName(observer), Subject: subject, Incarnation: incarnation})
	}
}

func (t *tracer) reached(at time.Duration, observer int, subject string, unreachable bool) {
	if t == nil {
		return
	}
	l := trace.Line{Kind: trace.KindReachable, Observer: scenario.NodeName(observer), Subject: subject}
	if unreachable {
		l.Kind = trace.KindUnreachable
	}
	t.add(at, l)
}

func (t *tracer) held(at time.Duration, node int, lead string, holds bool) {
	if t == nil {
		return
	}
	text := "became the leader of " + lead
	if !holds {
		text = "is no longer the leader of " + lead
	}
	t.add(at, trace.Line{Kind: trace.KindLead, Observer: scenario.NodeName(node), Text: text})
}

// released writes that a node was told to release a session, and what the oracle says of it.
func (t *tracer) released(at time.Duration, observer, owner, client int, ruling string) {
	if t != nil && ruling != "" {
		t.add(at, trace.Line{Kind: trace.KindReleased, Observer: scenario.NodeName(observer), Subject: scenario.NodeName(owner), Session: clients.Session(owner, client), Text: ruling})
	}
}

// unreleased writes at the end of a run which sessions nobody was told to release.
func (t *tracer) unreleased(at time.Duration, judge *oracle.Judge) {
	if t == nil {
		return
	}
	for owner, missed := range judge.Unreleased() {
		for _, client := range missed {
			t.add(at, trace.Line{Kind: trace.KindUnreleased, Subject: scenario.NodeName(owner), Session: clients.Session(owner, client), Text: "although the host failed"})
		}
	}
}

// noted writes what a node found out about a suspect, or heard from a witness.
func (t *tracer) noted(at time.Duration, observer int, e membership.Entry) {
	if t == nil {
		return
	}
	l := trace.Line{Kind: e.Kind.String(), Observer: scenario.NodeName(observer), Subject: e.Subject, Incarnation: e.Incarnation, Text: e.Note}
	switch {
	case e.By == "" || e.By == l.Observer:
	case e.Kind == membership.EntryTestified:
		l.Kind, l.By = trace.KindHeardTestimony, []string{e.By}
	default:
		l.By = []string{e.By}
	}
	t.add(at, l)
}

func (t *tracer) close() error {
	if t == nil {
		return nil
	}
	t.passed()
	return t.out.Close()
}
