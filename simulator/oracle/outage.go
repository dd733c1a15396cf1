package oracle

import (
	"cmp"
	"math"
	"slices"
	"time"

	"heartbeat/simulator/oracle/stats"
	"heartbeat/simulator/scenario"
)

// Partition is a period in which some running nodes had no path to each other, and how it was noticed. Each pair of an
// observer and a member without a path counts by itself.
type Partition struct {
	At    Number `json:"at_s"`
	Until Number `json:"until_s"`
	// Detected counts the verdicts reached during the period. Undetected counts the pairs in which the observer still
	// listed the member at its end.
	Detected   int `json:"detected"`
	Undetected int `json:"undetected"`
	// First, Median and Full are times from the loss of a path to the verdict, over all of these. A null value means
	// never.
	First  Number `json:"first_s"`
	Median Number `json:"median_s"`
	Full   Number `json:"full_s"`
}

// outages follows the verdicts about members to which there is no path.
type outages struct {
	brief time.Duration
	// pending are verdicts whose outage goes on and may still turn out to be brief.
	pending []pendingVerdict

	split *epoch // the latest epoch of the current partition; nil without one
	began time.Duration
	times []float64
}

type pendingVerdict struct {
	observer, subject int
	lost              time.Duration
	wrong             *WrongVerdict // counts if the outage is brief; may be nil
}

// justified notes a justified verdict that rests on what happened since the given moment.
func (j *Judge) justified(v pendingVerdict, since time.Duration) {
	o := &j.outages
	longest, lost, ongoing := j.net.pathless(v.observer, v.subject, since, j.now)
	if ongoing {
		o.times = append(o.times, (j.now - lost).Seconds())
	}
	switch {
	case longest > o.brief:
	case ongoing:
		v.lost = lost
		o.pending = append(o.pending, v)
	default:
		j.briefVerdict(v)
	}
}

func (j *Judge) briefVerdict(v pendingVerdict) {
	j.result.Verdicts.Brief++
	j.declared.mark(v.observer, v.subject, markBrief)
	j.countWrong(v.wrong)
}

// followOutages is called when an epoch begins. An outage that lasts until the end of the run is not brief.
func (j *Judge) followOutages(e *epoch) {
	o := &j.outages
	o.pending = slices.DeleteFunc(o.pending, func(v pendingVerdict) bool {
		if e.from-v.lost > o.brief {
			return true
		}
		restored := e.path(v.observer, v.subject)
		if restored {
			j.briefVerdict(v)
		}
		return restored
	})
	switch {
	case !e.partitioned():
		j.endPartition(e.from)
	case o.split == nil:
		o.split, o.began, o.times = e, e.from, nil
	default:
		o.split = e
	}
}

func (j *Judge) endPartition(at time.Duration) {
	o := &j.outages
	if o.split == nil {
		return
	}
	p := Partition{At: seconds(o.began), Until: seconds(at), Detected: len(o.times)}
	for observer := range j.nodes {
		for subject := range j.nodes {
			if observer != subject && !o.split.stopped.has(observer) && !o.split.stopped.has(subject) &&
				!o.split.path(observer, subject) && j.views.get(observer, subject).listed() {
				p.Undetected++
				o.times = append(o.times, math.Inf(1))
			}
		}
	}
	if slices.Sort(o.times); len(o.times) > 0 {
		p.First, p.Median, p.Full = Number(o.times[0]), Number(stats.Quantile(o.times, 0.5)), Number(o.times[len(o.times)-1])
		j.result.Partitions = append(j.result.Partitions, p)
	}
	o.split, o.times = nil, nil
}

// partitioned reports whether two running nodes have no path.
func (e *epoch) partitioned() bool {
	for a, members := range e.running {
		for b := a; members > 0 && b < len(e.running); b++ {
			if e.running[b] > one(a == b) && !e.between(a, b) {
				return true
			}
		}
	}
	return false
}

// pathless returns the longest period without a path between two nodes that was not over before since. If there is no
// path now, it also returns when the path was lost.
func (w *network) pathless(a, b int, since, now time.Duration) (longest, lost time.Duration, ongoing bool) {
	end, current := now, true
	for _, e := range slices.Backward(w.epochs) {
		if e.path(a, b) {
			if end, current = e.from, false; end <= since {
				break
			}
			continue
		}
		longest = max(longest, end-e.from)
		if current {
			lost, ongoing = e.from, true
		}
	}
	return longest, lost, ongoing
}

// The marks of RunResult.Declared, from the least to the most serious.
const (
	markNone = iota
	markTrue
	markJustified
	markBrief
	markFalse
)

// declarations has the most serious mark of each observer and subject; it is nil for a large cluster.
type declarations [][]byte

func newDeclarations(n int) (d declarations) {
	for i := 0; i < n && n <= maxLinkNodes; i++ {
		d = append(d, make([]byte, n))
	}
	return d
}

func (d declarations) mark(observer, subject int, mark byte) {
	if d != nil {
		d[observer][subject] = max(d[observer][subject], mark)
	}
}

func (d declarations) result() (rows []string) {
	for _, marks := range d {
		row := make([]byte, len(marks))
		for i, mark := range marks {
			row[i] = ".tjbf"[mark]
		}
		rows = append(rows, string(row))
	}
	return rows
}

func briefOutage(plan *scenario.Plan) time.Duration {
	return cmp.Or(plan.BriefOutage, scenario.DefaultBriefOutage)
}
