package trace

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

// Log keeps what the lines of a trace say about suspicions. It is much smaller than the trace, so it also covers a run
// whose trace is cut off. It is not safe for concurrent use.
type Log struct {
	names []string
	index map[string]node
	// complete says that names has every node of the cluster. Traces of earlier releases do not list them.
	complete bool
	// absences has the periods in which each node was stopped or paused.
	absences [][]absence
	actions  []Line
	events   []event
	// truncated says that later events are missing.
	truncated bool
}

// maxEvents bounds a log at about 200 MB. The loss of a third of 2,000 nodes takes under half of that.
const maxEvents = 8 << 20

// node is an index into a log's names.
type node int32

type absence struct {
	from, to float64
	paused   bool
}

// event is a change of one view.
type event struct {
	at                float64
	observer, subject node
	incarnation       uint32
	kind              eventKind
	falsePositive     bool
}

type eventKind uint8

const (
	suspected eventKind = iota
	testified
	unreachable
	reachable
	failed
	refuted
	joined
	lapsed
	left
	// stopped and paused happen to the observer, and have no subject.
	stopped
	paused
)

// Real engines have the unreachable signal only of the processes that run until the end, so the journal's entries count
// too.
var eventKinds = map[string]eventKind{
	"suspected": suspected, "testified": testified, "failed": failed,
	KindUnreachable: unreachable, "unreachable": unreachable, KindReachable: reachable, "reachable": reachable,
	"refuted": refuted, "joined": joined, "lapsed": lapsed, "left": left,
}

// NewLog returns an empty log. If it is given the cluster's nodes, Add never grows a map, which inside a virtual run
// would draw from the seed.
func NewLog(nodes []string) *Log {
	g := &Log{index: map[string]node{}}
	for _, name := range nodes {
		g.node(name)
	}
	return g
}

func (g *Log) node(name string) node {
	n, known := g.index[name]
	if !known {
		n = node(len(g.names))
		g.index[name] = n
		g.names = append(g.names, oneLine(name))
		g.absences = append(g.absences, nil)
	}
	return n
}

// Wants reports whether the log has a use for lines of a kind.
func (g *Log) Wants(kind string) bool {
	_, isEvent := eventKinds[kind]
	return !g.truncated && (isEvent || kind == KindAction || kind == KindBegin)
}

// Add takes the next line. Lines come in the order of time.
func (g *Log) Add(l Line) {
	kind, isEvent := eventKinds[l.Kind]
	switch {
	case l.Kind == KindTruncated || len(g.events) >= maxEvents:
		g.truncated = true
	case l.Kind == KindBegin:
		g.complete = len(l.Nodes) > 0
		for _, name := range l.Nodes {
			g.node(name)
		}
	case l.Kind == KindAction:
		g.addAction(l)
	case isEvent && l.Observer != l.Subject:
		g.events = append(g.events, event{
			at: l.T, observer: g.node(l.Observer), subject: g.node(l.Subject),
			incarnation: l.Incarnation, kind: kind, falsePositive: l.FalsePositive && kind == failed,
		})
	}
}

func (g *Log) addAction(l Line) {
	if l.Action == "" { // earlier releases wrote only "VERB: WHEN: WHAT"
		parts := append(strings.Split(l.Text, ": "), "", "")
		l.Action, l.Fault = parts[0], cmp.Or(parts[2], l.Text)
	}
	for _, name := range l.Nodes {
		n := g.node(name)
		switch l.Action {
		case "kill", "power-off", "leave":
			g.absences[n] = append(g.absences[n], absence{from: l.T, to: math.Inf(1)})
			g.events = append(g.events, event{at: l.T, observer: n, kind: stopped})
		case "pause", "freeze":
			g.absences[n] = append(g.absences[n], absence{from: l.T, to: math.Inf(1), paused: true})
			g.events = append(g.events, event{at: l.T, observer: n, kind: paused})
		case "start", "resume":
			ends := func(a absence) bool { return math.IsInf(a.to, 1) && a.paused == (l.Action == "resume") }
			if i := slices.IndexFunc(g.absences[n], ends); i >= 0 {
				g.absences[n][i].to = l.T
			}
		}
	}
	// A step that stops or starts several nodes has a line for each.
	if len(g.actions) > 0 {
		last := &g.actions[len(g.actions)-1]
		if last.Text == l.Text && l.T-last.T < simultaneous {
			last.Nodes = append(last.Nodes, l.Nodes...)
			return
		}
	}
	l.Nodes = slices.Clone(l.Nodes)
	g.actions = append(g.actions, l)
}

// simultaneous is the number of seconds within which a real engine carries out actions that are planned for one moment.
const simultaneous = 0.05

// absent reports whether a node was stopped or paused at any time of a period.
func (g *Log) absent(n node, from, to float64) bool {
	return slices.ContainsFunc(g.absences[n], func(a absence) bool { return a.from <= to && from < a.to })
}

// restarted reports whether a node started again during a period.
func (g *Log) restarted(n node, from, to float64) bool {
	return slices.ContainsFunc(g.absences[n], func(a absence) bool { return !a.paused && from <= a.to && a.to <= to })
}
