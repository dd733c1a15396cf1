package simulator

import (
	"cmp"
	"io"
	"slices"
	"time"

	"heartbeat/membership"
	"heartbeat/simulator/engine/clients"
	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/trace"
	"heartbeat/simulator/scenario"
)

// tracer writes the trace of one run, and keeps the log of its suspicions.
type tracer struct {
	out *trace.Writer
	log *trace.Log
	sc  *scenario.Scenario
	// nodes and faults are names. They are made before the run, in which reading the zones would draw from the seed.
	nodes, faults []string
	lines         []*timedLine // since the time that passed last: notes come late
}

type timedLine struct {
	at   time.Duration
	line trace.Line
}

func (t *tracer) add(at time.Duration, l trace.Line) {
	l.T = at.Seconds()
	if !t.out.Full() || t.log.Wants(l.Kind) {
		t.lines = append(t.lines, &timedLine{at, l})
	}
}

// passed writes what has been told up to now, in the order of time.
func (t *tracer) passed() {
	slices.SortStableFunc(t.lines, func(a, b *timedLine) int { return cmp.Compare(a.at, b.at) })
	for _, l := range t.lines {
		t.out.Write(l.at, l.line)
		t.log.Add(l.line)
	}
	t.lines = nil // one second of a mass failure has several lines for each pair of nodes
}

func newTracer(w io.Writer, sc *scenario.Scenario) *tracer {
	t := &tracer{out: trace.NewWriter(w, 0), sc: sc}
	for i := range sc.Cluster.Nodes {
		t.nodes = append(t.nodes, scenario.NodeName(i))
	}
	for i := range sc.Timeline {
		t.faults = append(t.faults, sc.FaultName(i))
	}
	t.log = trace.NewLog(t.nodes)
	return t
}

func (t *tracer) began(agreed time.Duration) {
	t.add(0, trace.Line{Kind: trace.KindBegin, Nodes: t.nodes, Text: "all nodes list each other as alive, " + agreed.Round(time.Millisecond).String() + " after the first start"})
}

func (t *tracer) acted(a scenario.Action) {
	l := trace.Line{Kind: trace.KindAction, Text: a.Verb.String() + ": " + t.sc.DescribeStep(a.Step)}
	l.Action, l.Fault = actionName(a), t.faults[a.Step]
	if a.Fault != nil {
		for _, i := range concerned(a.Fault) {
			l.Nodes = append(l.Nodes, scenario.NodeName(i))
		}
	} else {
		l.Nodes = []string{scenario.NodeName(a.Node)}
	}
	t.add(a.At, l)
}

// actionName returns trace.Line.Action.
func actionName(a scenario.Action) string {
	either := func(on, off string) string {
		if a.Verb == scenario.On {
			return on
		}
		return off
	}
	switch f := a.Fault; {
	case a.Verb == scenario.Kill && a.Machine:
		return "power-off"
	case f == nil:
	case f.Kind == scenario.PauseFault && f.Machine:
		return either("freeze", "resume")
	case f.Kind == scenario.PauseFault:
		return either("pause", "resume")
	case f.Service != "":
		return either("unwell", "well")
	}
	return a.Verb.String()
}

// concerned are the nodes that a fault is about; none means all.
func concerned(f *scenario.Fault) []int {
	return slices.Concat(f.Nodes, slices.Concat(f.Parts...), f.Via, f.From, f.To)
}

func (t *tracer) observed(at time.Duration, observer int, c membership.Change, falsePositive bool) {
	l := trace.Line{Kind: c.Kind.String(), Observer: scenario.NodeName(observer), Subject: c.Member.Name, Incarnation: c.Member.Incarnation, By: c.By}
	l.FalsePositive = falsePositive
	if c.Cause == "quorum" || c.Cause == "mass_failure" {
		l.Timeout = timeoutOf(c.Cause, c.CauseArgs["evidence"])
	}
	if c.Kind == membership.ChangeFailed {
		l.Cause = c.Cause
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
	t.add(at, trace.Line{Kind: trace.KindProbeFailed, Observer: scenario.NodeName(observer), Subject: subject, Incarnation: incarnation})
}

func (t *tracer) reached(at time.Duration, observer int, subject string, unreachable bool) {
	l := trace.Line{Kind: trace.KindReachable, Observer: scenario.NodeName(observer), Subject: subject}
	if unreachable {
		l.Kind = trace.KindUnreachable
	}
	t.add(at, l)
}

func (t *tracer) held(at time.Duration, node int, lead string, holds bool) {
	text := "became the leader of " + lead
	if !holds {
		text = "is no longer the leader of " + lead
	}
	t.add(at, trace.Line{Kind: trace.KindLead, Observer: scenario.NodeName(node), Text: text})
}

// released writes that a node was told to release a session, and what the oracle says of it.
func (t *tracer) released(at time.Duration, observer, owner, client int, ruling string) {
	if ruling != "" {
		t.add(at, trace.Line{Kind: trace.KindReleased, Observer: scenario.NodeName(observer), Subject: scenario.NodeName(owner), Session: clients.Session(owner, client), Text: ruling})
	}
}

// unreleased writes at the end of a run which sessions nobody was told to release.
func (t *tracer) unreleased(at time.Duration, judge *oracle.Judge) {
	for owner, missed := range judge.Unreleased() {
		for _, client := range missed {
			t.add(at, trace.Line{Kind: trace.KindUnreleased, Subject: scenario.NodeName(owner), Session: clients.Session(owner, client), Text: "although the host failed"})
		}
	}
}

// noted writes what a node found out about a suspect, or heard from a witness.
func (t *tracer) noted(at time.Duration, observer int, e membership.Entry) {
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
	t.passed()
	return t.out.Close()
}
