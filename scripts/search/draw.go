package search

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
)

// Class is a kind of situation.
type Class string

// The classes. All of them end with a crash.
const (
	// General has loss, latency, sites, slow nodes, paused processes and partitions.
	General Class = "general"
	// FrozenHost adds a host that freezes for 1 to 10 s, and ShortOutage a host or rack that is cut off for 1 to 5 s.
	// Both are as silent as a power loss, so no detector can be faster on that without being wrong on these.
	FrozenHost  Class = "frozen-host"
	ShortOutage Class = "short-outage"
	// Long is General for two minutes, in which slow nodes and loss have time to build up traffic.
	Long Class = "long"
	// Mixed has several lasting faults at once: partial and one-way cuts, rejection, loss and slow nodes.
	Mixed Class = "mixed"
	// All takes the others in turn.
	All Class = "all"
)

// Classes are those that All takes in turn.
var Classes = []Class{General, ShortOutage, Long, FrozenHost, Mixed}

// Situation is a scenario drawn at random.
type Situation struct {
	Name  string
	Class Class
	YAML  string
	// Arm is the preset that is compared with memberlist.
	Arm string
}

// Draw returns the situation of that class and number. The same arguments always give the same situation.
func Draw(class Class, number uint64) Situation {
	if class == All {
		class = Classes[number%uint64(len(Classes))]
	}
	d := &drawing{Rand: rand.New(rand.NewPCG(number, 0)), seconds: 55}
	if class == Long {
		d.seconds = 120
	}
	d.nodes = d.scale(2, 64)
	afterCrash := 35
	if class == Mixed {
		d.nodes, d.seconds, afterCrash = d.scale(4, 24), 160, 75 // the slowest detections take over 35 s
	}
	s := Situation{Name: fmt.Sprintf("%s-%d", class, number), Class: class, Arm: "heartbeat"}
	latency, loss := d.scale(1, 5), 0
	if d.oneIn(4) {
		latency = d.scale(20, 600)
	}
	if d.oneIn(2) {
		loss = d.scale(1, 30)
	}
	d.step("at: 0s, for: %ds, link: {from: all, to: all, delay: %dms, jitter: %dus, loss: %d%%}", d.seconds, latency, latency*200, loss)
	d.sites(600 - latency)
	d.disturbances()
	switch class {
	case FrozenHost:
		d.step("at: 5s, for: %dms, pause: {nodes: n1, machine: true}", d.scale(1000, 10000))
	case ShortOutage:
		d.step("at: 5s, for: %dms, partition: {groups: [n1..n%d]}", d.scale(1000, 5000), d.scale(1, d.nodes/2))
	case Mixed:
		d.lastingFaults()
	default:
		d.partition()
	}
	d.crashes(d.seconds - afterCrash)
	// The warm-up lets all members enter the last stable view.
	s.YAML = fmt.Sprintf(`version: 1
name: %s
cluster: {nodes: %d, warmup: 34s, join: {converged: true}}
network: {latency: 1ms}
duration: %ds
timeline:
%s`, s.Name, d.nodes, d.seconds, d.timeline.String())
	return s
}

type drawing struct {
	*rand.Rand
	nodes    int
	seconds  int
	timeline strings.Builder
}

func (d *drawing) oneIn(n int) bool { return d.IntN(n) == 0 }

// scale draws from lo to hi, inclusive, so that each order of magnitude is equally likely.
func (d *drawing) scale(lo, hi int) int {
	return min(hi, int(float64(lo)*math.Pow(float64(hi+1)/float64(lo), d.Float64())))
}

// some draws that many nodes.
func (d *drawing) some(count int) string { return list(d.Perm(d.nodes)[:count]) }

// list writes node indexes as a YAML list of names.
func list(nodes []int) string {
	var names []string
	for _, i := range nodes {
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
		d.step("at: 0s, for: %ds, link: {from: n%d..n%d, to: n%d..n%d, both: true, delay: %dms}",
			d.seconds, first, last, last+1, d.nodes, d.scale(10, maxDelay))
	}
}

func (d *drawing) disturbances() {
	if d.oneIn(3) {
		late := d.scale(300, 2500)
		d.step("at: 5s, for: %ds, stall: {nodes: %s, late: %dms..%dms}", d.seconds-5, d.some(1+d.IntN(d.nodes/2)), late/3, late)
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

// lastingFaults adds two to five faults, each between two groups of nodes, that last until the end.
func (d *drawing) lastingFaults() {
	for range 2 + d.IntN(4) {
		at, order := 1+d.IntN(20), d.Perm(d.nodes)
		first := d.scale(1, d.nodes/2)
		from, to := list(order[:first]), list(order[first:first+d.scale(1, d.nodes-first-1)])
		effects := []string{"cut: true", "cut: true", "reject: true", "reset: true", fmt.Sprintf("loss: %d%%", d.scale(5, 70))}
		if kind := d.IntN(len(effects) + 1); kind < len(effects) {
			d.step("at: %ds, for: %ds, link: {from: %s, to: %s, both: %t, %s}", at, d.seconds-at, from, to, !d.oneIn(3), effects[kind])
		} else {
			late := d.scale(300, 2500)
			d.step("at: %ds, for: %ds, stall: {nodes: %s, late: %dms..%dms}", at, d.seconds-at, from, late/3, late)
		}
	}
}

func (d *drawing) crashes(at int) {
	count, stagger := 1, 0
	if d.oneIn(2) {
		count = 1 + d.IntN(d.nodes-1)
	}
	if d.oneIn(2) {
		stagger = d.scale(2000, 15000) / count
	}
	d.step("at: %ds, kill: {nodes: %s, stagger: %dms, machine: %t}", at, d.some(count), stagger, !d.oneIn(4))
}
