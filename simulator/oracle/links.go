package oracle

import (
	"bytes"
	"slices"
	"time"

	"heartbeat/simulator/scenario"
)

// maxLinkNodes bounds the clusters for which a result has the link matrices.
const maxLinkNodes = 32

// LinkReport is a node's event about its link to a peer. State and Direction are the fields of that event.
type LinkReport struct {
	At               time.Duration
	Observer         int
	Peer             string
	State, Direction string
}

// Links sets the faults of the network beside what the nodes reported by themselves, without a probe. Each matrix has a
// string for each sender, with a character for each receiver: x for cut, u for UDP cut, t for TCP cut, l for lossy,
// s for slow, - for a node that is stopped, and a period for none of these.
type Links struct {
	// At is the end of the longest network fault, or the end of the run if there is no such fault.
	At    Number   `json:"at_s"`
	Nodes []string `json:"nodes"`
	// True is the actual state of the links. It marks any loss or delay that a fault adds, even below the nodes'
	// reporting thresholds.
	True     []string `json:"true"`
	Reported []string `json:"reported"`
}

// JudgeLinks returns nil for a large cluster, and for a run with neither a network fault nor a report. The reports of
// each observer must be in the order of time.
func JudgeLinks(plan *scenario.Plan, reports []LinkReport) *Links {
	at, faulty := endOfLongestNetworkFault(plan)
	if len(plan.Nodes) > maxLinkNodes || !faulty && len(reports) == 0 {
		return nil
	}
	truth, started := scenario.NewTruth(plan), make(map[int]time.Duration)
	for _, a := range plan.Actions {
		if a.At < at {
			if truth.Apply(a); a.Verb == scenario.Start {
				started[a.Node] = a.At
			}
		}
	}
	latest := make(map[[2]int]LinkReport)
	for _, r := range reports {
		if peer := slices.Index(plan.Nodes, r.Peer); peer >= 0 && r.At <= at && r.At >= started[r.Observer] {
			latest[[2]int{r.Observer, peer}] = r
		}
	}
	links := &Links{At: Number(at.Seconds()), Nodes: plan.Nodes}
	for from := range plan.Nodes {
		actual := bytes.Repeat([]byte{'-'}, len(plan.Nodes))
		reported := slices.Clone(actual)
		for to := range plan.Nodes {
			if truth.Running(from) && truth.Running(to) {
				actual[to] = trueLink(plan.BaseLink(from, to), truth.Link(from, to, scenario.UDP), truth.Link(from, to, scenario.TCP))
				reported[to] = max(latest[[2]int{from, to}].mark("in"), latest[[2]int{to, from}].mark("out"))
			}
		}
		links.True, links.Reported = append(links.True, string(actual)), append(links.Reported, string(reported))
	}
	return links
}

func endOfLongestNetworkFault(plan *scenario.Plan) (end time.Duration, found bool) {
	spans := make(map[int][2]time.Duration)
	end, longest := plan.End, time.Duration(0)
	consider := func(from, to time.Duration) {
		if to-from > longest || to-from == longest && to < end {
			end, longest, found = to, to-from, true
		}
	}
	for _, a := range plan.Actions {
		switch {
		case a.Fault == nil || a.Fault.Kind != scenario.PartitionFault && a.Fault.Kind != scenario.LinkWorse:
		case a.Verb == scenario.On:
			spans[a.Fault.ID] = [2]time.Duration{a.At, plan.End}
		default:
			consider(spans[a.Fault.ID][0], a.At)
			delete(spans, a.Fault.ID)
		}
	}
	for _, span := range spans {
		consider(span[0], span[1])
	}
	return end, found
}

func trueLink(base, udp, tcp scenario.Link) byte {
	switch {
	case udp.Cut && tcp.Cut:
		return 'x'
	case udp.Cut:
		return 'u'
	case tcp.Cut:
		return 't'
	case udp.Loss > base.Loss:
		return 'l'
	case udp.Delay > base.Delay:
		return 's'
	}
	return '.'
}

// mark is the report's character, unless it concerns only the other direction.
func (r LinkReport) mark(other string) byte {
	marks := map[string]byte{"broken": 'x', "one-way": 'x', "udp-blocked": 'u', "tcp-blocked": 't', "lossy": 'l', "slow": 's'}
	if mark, ok := marks[r.State]; ok && r.Direction != other {
		return mark
	}
	return '.'
}
