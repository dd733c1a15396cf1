package oracle

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"heartbeat/simulator/scenario"
)

// Route is what a node's list says of an instance from now on.
type Route struct {
	At       time.Duration
	Observer int
	Service  string
	Node     int
	Serving  bool // it gets traffic
}

// Routed says for how long lists were wrong about instances of a service. Each time is that of one instance on the list of one node.
type Routed struct {
	Service string `json:"service"`
	// Misrouted lists the durations for which a node listed an instance that was unhealthy or unreachable from that
	// node. Missing lists the durations for which a node omitted a healthy, reachable instance. Both are in ascending
	// order.
	Misrouted []Number `json:"misrouted_s"`
	Missing   []Number `json:"missing_s"`
}

// mistake is what is wrong about one instance on one list.
type mistake uint8

const (
	right mistake = iota
	misrouted
	missing
)

// routes are the lists of all nodes about one service.
type routes struct {
	ledger  *ledger
	service string
	nodes   []int      // with an instance
	lists   []nodeList // by observer
	times   [missing + 1][]Number
}

// nodeList is what one node believes. One that starts counts from its first list on: until then nobody goes by it.
type nodeList struct {
	begun   bool
	serving []bool // by place in nodes, as all below
	mistake []mistake
	since   []time.Duration
}

func newRoutes(plan *scenario.Plan) []*routes {
	var all []*routes
	for _, name := range slices.Sorted(maps.Keys(plan.Services)) {
		r := &routes{service: name, nodes: plan.Services[name], lists: make([]nodeList, len(plan.Nodes))}
		for i := range r.lists {
			r.lists[i] = nodeList{serving: make([]bool, len(r.nodes)), mistake: make([]mistake, len(r.nodes)), since: make([]time.Duration, len(r.nodes))}
		}
		all = append(all, r)
	}
	return all
}

// Route takes what a node's list says. It returns an error, and takes nothing, under the conditions of [Judge.Observe].
func (j *Judge) Route(to Route) error {
	if ok, err := j.admit("a route", to.At, to.Observer, to.Node); !ok {
		return err
	}
	for _, r := range j.routes {
		if i := slices.Index(r.nodes, to.Node); r.service == to.Service && i >= 0 {
			list := &r.lists[to.Observer]
			list.serving[i] = to.Serving
			list.begun = list.begun || to.Serving
			r.weigh(to.At, to.Observer, j.truth)
			return nil
		}
	}
	return fmt.Errorf("record a route at %s: %s has no instance of %q", to.At, j.name(to.Node), to.Service)
}

// weigh compares a node's list with the truth of a moment.
func (r *routes) weigh(at time.Duration, observer int, truth *scenario.Truth) {
	list := &r.lists[observer]
	running := truth.Running(observer)
	list.begun = list.begun && running
	for i, node := range r.nodes {
		list.serving[i] = list.serving[i] && running
		now := right
		if list.begun && !truth.Frozen(observer) {
			switch served := truth.Served(observer, r.service, node); {
			case list.serving[i] && !served:
				now = misrouted
			case !list.serving[i] && served:
				now = missing
			}
		}
		r.become(at, list, i, now)
	}
}

func (r *routes) become(at time.Duration, list *nodeList, i int, now mistake) {
	before := list.mistake[i]
	if now == before {
		return
	}
	if lasted := at - max(list.since[i], 0); before != right && lasted > 0 {
		r.times[before] = append(r.times[before], seconds(lasted))
		a := r.ledger.accounts[r.ledger.trigger(at-lasted, r.nodes[i]).step]
		gap := &a.Missing
		if before == misrouted {
			gap = &a.Misrouted
		}
		gap.add(lasted, at == r.ledger.end)
	}
	list.mistake[i], list.since[i] = now, at
}

// finish ends what is still wrong.
func (r *routes) finish(end time.Duration) Routed {
	for o := range r.lists {
		for i := range r.nodes {
			r.become(end, &r.lists[o], i, right)
		}
	}
	for _, times := range r.times {
		slices.SortFunc(times, cmp.Compare[Number])
	}
	return Routed{Service: r.service, Misrouted: append([]Number{}, r.times[misrouted]...), Missing: append([]Number{}, r.times[missing]...)}
}
