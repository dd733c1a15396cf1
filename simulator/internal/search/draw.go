package search

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
)

// Class separates the situations in which heartbeat knowingly trades false positives for speed from all others.
type Class string

// A frozen host, and a host that loses all connectivity for less than memberlist's timeout, are as silent as a host
// without power. No detector can be faster on the last without being wrong on the first two.
const (
	General     Class = "general"
	FrozenHost  Class = "frozen-host"
	ShortOutage Class = "short-outage"
)

// Situation is a scenario drawn at random.
type Situation struct {
	Name  string
	Class Class
	YAML  string
}

// Draw returns the situation of that class and number. The same arguments always give the same situation.
func Draw(class Class, number uint64) Situation {
	d := &drawing{Rand: rand.New(rand.NewPCG(number, 0))}
	d.nodes = d.scale(2, 64)
	s := Situation{Name: fmt.Sprintf("%s-%d", class, number), Class: class}
	latency, loss := d.scale(1, 5), 0
	if d.oneIn(4) {
		latency = d.scale(20, 600)
	}
	if d.oneIn(2) {
		loss = d.scale(1, 30)
	}
	d.step("at: 0s, for: 55s, link: {from: all, to: all, delay: %dms, jitter: %dus, loss: %d%%}", latency, latency*200, loss)
	d.sites(600 - latency)
	d.disturbances()
	switch class {
	case FrozenHost:
		d.step("at: 5s, for: %dms, pause: {nodes: n1, machine: true}", d.scale(1000, 10000))
	case ShortOutage:
		d.step("at: 5s, for: %dms, partition: {groups: [[n1]]}", d.scale(1000, 5000))
	default:
		d.partition()
	}
	d.crashes()
	// The warm-up lets all members enter the last stable view.
	s.YAML = fmt.Sprintf(`version: 1
name: %s
cluster: {nodes: %d, warmup: 34s, join: {converged: true}}
network: {latency: 1ms}
duration: 55s
timeline:
%s`, s.Name, d.nodes, d.timeline.String())
	return s
}

type drawing struct {
	*rand.Rand
	nodes    int
	timeline strings.Builder
}

func (d *drawing) oneIn(n int) bool { return d.IntN(n) == 0 }

// scale draws from lo to hi, inclusive, so that each order of magnitude is equally likely.
func (d *drawing) scale(lo, hi int) int {
	return min(hi, int(float64(lo)*math.Pow(float64(hi+1)/float64(lo), d.Float64())))
}

// some draws that many nodes.
func (d *drawing) some(count int) string {
	var names []string
	for _, i := range d.Perm(d.nodes)[:count] {
		names = append(names, fmt.Sprint("n", i+1))
	}
	return "[" + strings.Join(names, ", ") + "]"
}

func (d *drawing) step(format string, args ...any) {
	fmt.Fprintf(&d.timeline, "  - {"+format+"}\n", args...)
}

func (d *drawing) sites(maxDelay int) {
	if !d.oneIn(4) || maxDelay < 10 {
		return
	}
	sites := min(d.nodes, 2+d.IntN(3))
	for site := range sites - 1 {
		first, last := site*d.nodes/sites+1, (site+1)*d.nodes/sites
		d.step("at: 0s, for: 55s, link: {from: n%d..n%d, to: n%d..n%d, both: true, delay: %dms}",
			first, last, last+1, d.nodes, d.scale(10, maxDelay))
	}
}

func (d *drawing) disturbances() {
	if d.oneIn(3) {
		late := d.scale(300, 2500)
		d.step("at: 5s, for: 50s, stall: {nodes: %s, late: %dms..%dms}", d.some(1+d.IntN(d.nodes/2)), late/3, late)
	}
	if d.oneIn(3) {
		d.step("at: %ds, for: %dms, pause: {nodes: %s}", 1+d.IntN(12), d.scale(1000, 12000), d.some(d.scale(1, d.nodes/2)))
	}
}

func (d *drawing) partition() {
	if d.oneIn(5) {
		d.step("at: %ds, for: %ds, partition: {groups: [%s]}", 1+d.IntN(15), 10+d.IntN(20), d.some(1+d.IntN(d.nodes/2)))
	}
}

func (d *drawing) crashes() {
	count, stagger := 1, 0
	if d.oneIn(2) {
		count = 1 + d.IntN(d.nodes-1)
	}
	if d.oneIn(2) {
		stagger = d.scale(2000, 15000) / count
	}
	d.step("at: 20s, kill: {nodes: %s, stagger: %dms, machine: %t}", d.some(count), stagger, !d.oneIn(4))
}
