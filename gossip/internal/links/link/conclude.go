package link

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"heartbeat/gossip/internal/incident"
	"heartbeat/gossip/usertext/words"
)

// Member is a member that has not left, with its report.
type Member struct {
	Name     string
	Failed   bool
	Reported bool
	Links    []Observation

	Checks     []Observation // of an inquiry, which tests only for some faults
	Unfinished bool          // its probe ran out of time
}

// Pair is the state of the path from one member to another. Both directions of a link have the same state, unless
// only one of them is known to fail.
type Pair struct {
	From, To string
	State    State
	Loss     float64
	RTT      time.Duration
	At       time.Time
}

// Reasons why the links of a member are unknown.
const (
	ReasonStopped      = "stopped"
	ReasonUnreachable  = "unreachable"
	ReasonNoReport     = "no_report"
	ReasonUnmeasured   = "unmeasured"
	ReasonInconclusive = "inconclusive"
	ReasonUnfinished   = "unfinished"
)

var unknownTexts = map[string]string{
	ReasonStopped:      "not running (the host refuses packets); this is not a network problem",
	ReasonUnreachable:  "no sign of life: crashed, paused, cut off or unable to send; if running, run `heartbeat links` there",
	ReasonNoReport:     "no report (unreachable or plain memberlist); links are measured only from other members",
	ReasonUnmeasured:   "no link has been measured yet; use --probe",
	ReasonInconclusive: "running, but did not answer a recent test; use --probe to test again",
	ReasonUnfinished:   "not all links were tested in time, because failure detection goes first or many links are bad",
}

// Unknown is a group of members about whose links no complete statement can be made.
type Unknown struct {
	Reason  string
	Members []string
	Message string
}

// Diagnosis is the conclusion from all reports.
type Diagnosis struct {
	Incidents []incident.Incident
	Findings  []Finding // worst first
	Unknown   []Unknown
	Pairs     []Pair // sorted
	// Measured counts the links with evidence, which dates from Oldest to Newest.
	Measured       int
	Oldest, Newest time.Time
}

// OK reports whether nothing is broken and nothing is unknown.
func (d Diagnosis) OK() bool { return len(d.Findings)+len(d.Unknown)+len(d.Incidents) == 0 }

// edge is a link with the observation that describes it best, as seen from a.
type edge struct {
	a, b string
	Observation
}

func (e edge) reversed() edge {
	e.a, e.b, e.Out, e.In = e.b, e.a, e.In, e.Out
	return e
}

func (e edge) directed() bool { return e.Out != e.In }

// merge combines the observations from the two ends of a link. Both have the same orientation.
func merge(x, y edge) edge {
	if y.At.After(x.At) {
		x, y = y, x
	}
	switch {
	case x.State == NoAnswer && y.State == NoAnswer: // both ends reported, so both are running
		x.State = Broken
	case x.State == OK && y.State.Silent(): // it has recovered since
	case !x.State.Problem() && y.State.Problem():
		return y
	case x.State == y.State && x.State.Selective(): // each end tests its own direction
		x.Out, x.In = x.Out || y.Out, x.In || y.In
	case x.State == Broken && !x.Out && y.State == OneWay: // only one end could find the direction
		return y
	}
	if x.State == y.State && y.Since.Before(x.Since) {
		x.Since = y.Since
	}
	return x
}

// collect returns one edge for each link, sorted. A directed edge fails from a to b.
func collect(members []Member, byName map[string]*Member, probed bool) []edge {
	links := make(map[[2]string]edge)
	for _, m := range members {
		for _, o := range slices.Concat(m.Links, m.Checks) {
			peer := byName[o.Peer]
			outdated := peer != nil && peer.Failed && !peer.Reported && o.State == OK && !probed
			if peer == nil || o.Peer == m.Name || outdated || o.State.String() == stateNames[0] {
				continue
			}
			e := edge{m.Name, o.Peer, o}
			if e.a > e.b {
				e = e.reversed()
			}
			if other, ok := links[[2]string{e.a, e.b}]; ok {
				e = merge(other, e)
			}
			links[[2]string{e.a, e.b}] = e
		}
	}
	edges := slices.SortedFunc(maps.Values(links), func(x, y edge) int {
		return cmp.Or(strings.Compare(x.a, y.a), strings.Compare(x.b, y.b))
	})
	for i, e := range edges {
		if e.directed() && e.In {
			edges[i] = e.reversed()
		}
	}
	return edges
}

// Conclude combines the members' reports. probed says that all observations were made just now.
func Conclude(members []Member, probed bool, incidents ...incident.Incident) Diagnosis {
	byName := make(map[string]*Member, len(members))
	for i := range members {
		byName[members[i].Name] = &members[i]
	}
	edges := collect(members, byName, probed)
	findings, explained, rest := byIncident(edges, incidents)
	edges = slices.Concat(explained, rest)
	findings = append(findings, singles(rest)...)
	d := Diagnosis{Incidents: incidents, Findings: findings, Unknown: unknown(members, byName, edges)}
	for _, e := range edges {
		forth := Pair{e.a, e.b, e.State, e.Loss, e.RTT, e.At}
		back := Pair{e.b, e.a, e.State, e.Loss, e.RTT, e.At}
		if e.directed() {
			back.State, back.Loss = OK, 0
		}
		d.Pairs = append(d.Pairs, forth, back)
		if e.State == NoAnswer {
			continue
		}
		if d.Measured++; d.Measured == 1 || e.At.Before(d.Oldest) {
			d.Oldest = e.At
		}
		if e.At.After(d.Newest) {
			d.Newest = e.At
		}
	}
	slices.SortFunc(d.Pairs, func(x, y Pair) int {
		return cmp.Or(strings.Compare(x.From, y.From), strings.Compare(x.To, y.To))
	})
	return d
}

func unknown(members []Member, byName map[string]*Member, edges []edge) (all []Unknown) {
	measured, silent, refused, doubted := map[string]bool{}, map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, e := range edges {
		for _, name := range []string{e.a, e.b} {
			if e.State != NoAnswer {
				measured[name] = true
			} else {
				silent[name], refused[name] = true, refused[name] || e.Refused
			}
		}
		if e.State == NoAnswer && byName[e.a].Reported && byName[e.b].Reported {
			doubted[e.Peer] = true
		}
	}
	byReason := make(map[string][]string)
	for _, m := range members {
		var reason string
		switch gone := !m.Reported && !measured[m.Name]; {
		case gone && refused[m.Name]:
			reason = ReasonStopped
		case gone && (m.Failed || silent[m.Name]):
			reason = ReasonUnreachable
		case !m.Reported:
			reason = ReasonNoReport
		case m.Unfinished:
			reason = ReasonUnfinished
		case doubted[m.Name]:
			reason = ReasonInconclusive
		case !measured[m.Name] && !silent[m.Name] && len(members) > 1:
			reason = ReasonUnmeasured
		default:
			continue
		}
		byReason[reason] = append(byReason[reason], m.Name)
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		slices.Sort(byReason[reason])
		label := incident.Label(slices.SortedFunc(slices.Values(byReason[reason]), words.Compare))
		all = append(all, Unknown{reason, byReason[reason], label + ": " + unknownTexts[reason]})
	}
	return all
}
