//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"heartbeat/scripts/internal/rig"
)

// phase is a fault, and the time for which the cluster is watched after it.
type phase struct {
	name   string
	fault  func(context.Context, *cluster) error // nil if there is none
	brief  bool                                  // fault returns when it is over, and times count from then
	length time.Duration
	end    ending
	apart  bool // the last zone and the others should declare each other failed
}

// ending says what lets a phase end before its length, once all views have been right for the time of -steady.
type ending int

const (
	whenIdle  ending = iota // the packet rate is low too, so no suspicion or gossip is left for the next phase
	whenRight               // nothing else: the fault lasts, and may keep the agents busy
	atLength                // nothing: the phase tests that views stay right
)

const (
	lastZone = zones - 1

	// idlePackets is a little above the packet rate of an idle agent, which is 2.1 for Serf and 2.4 for heartbeat.
	idlePackets = 3
)

var (
	isolation = [][2]int{{0, lastZone}, {1, lastZone}}

	idle      = phase{name: "idle", length: 20 * time.Second}
	heal      = phase{name: "heal", fault: cut(nil), length: 40 * time.Second}
	allPhases = []phase{
		idle,
		{name: "blip", fault: outages(1, 3*time.Second, 0), brief: true, length: 25 * time.Second},
		{name: "flap", fault: outages(4, 2*time.Second, 3*time.Second), brief: true, length: 30 * time.Second},
		{name: "stop", fault: pauseAll(12 * time.Second), brief: true, length: 25 * time.Second},
		{name: "rolling", fault: restartInTurn, brief: true, length: 25 * time.Second},
		{name: "restart", fault: restartAll, brief: true, length: 45 * time.Second, end: whenRight},
		{name: "bridge", fault: cut([][2]int{{1, lastZone}}), length: 45 * time.Second, end: atLength},
		{name: "split", fault: cut(isolation), length: 45 * time.Second, end: whenRight, apart: true},
		{name: "retag", fault: splitAndRetag, length: 45 * time.Second, end: whenRight, apart: true},
		{name: "noudp", fault: powerOffWithoutUDP, brief: true, length: 45 * time.Second, end: whenRight},
		{name: "die", fault: powerOffZone, length: 30 * time.Second},
	}
)

// plan returns the phases of a fleet for the names in -phases.
func plan(names []string) (phases []phase, err error) {
	for i, name := range names {
		known := slices.IndexFunc(allPhases, func(p phase) bool { return p.name == name })
		switch {
		case name == "subnet", name == "fullstop": // these have their own clusters
		case name == "start": // every run has it
		case name == "heal":
			if i == 0 || names[i-1] != "split" {
				return nil, errors.New("the phase heal must follow split")
			}
		case known < 0:
			return nil, fmt.Errorf("unknown phase %q: -help lists them", name)
		case slices.Contains(names[:i], "die"):
			return nil, fmt.Errorf("the phase %s cannot follow die, which leaves only two zones", name)
		case slices.Contains(names[:i], "noudp"):
			return nil, fmt.Errorf("the phase %s cannot follow noudp, which leaves a dead host", name)
		case allPhases[known].apart:
			phases = append(phases, allPhases[known], heal)
		default:
			phases = append(phases, allPhases[known])
		}
	}
	return phases, nil
}

func cut(pairs [][2]int) func(context.Context, *cluster) error {
	return func(context.Context, *cluster) error { return cutZones(pairs) }
}

// outages cuts the last zone off several times.
func outages(count int, down, up time.Duration) func(context.Context, *cluster) error {
	return func(ctx context.Context, _ *cluster) error {
		for range count {
			if err := errors.Join(cutZones(isolation), rig.Sleep(ctx, down), cutZones(nil), rig.Sleep(ctx, up)); err != nil {
				return err
			}
		}
		return nil
	}
}

func pauseAll(d time.Duration) func(context.Context, *cluster) error {
	return func(ctx context.Context, c *cluster) error {
		return errors.Join(c.signal(unix.SIGSTOP), rig.Sleep(ctx, d), c.signal(unix.SIGCONT))
	}
}

// powerOffZone cuts the last zone off before it kills its agents, so that their hosts refuse nothing.
func powerOffZone(_ context.Context, c *cluster) error {
	if err := cutZones(isolation); err != nil {
		return err
	}
	c.kill(func(a *agent) bool { return a.zone == lastZone })
	return nil
}

// splitAndRetag changes a tag of one agent after the verdicts, as a failover would.
func splitAndRetag(ctx context.Context, c *cluster) error {
	if err := errors.Join(cutZones(isolation), rig.Sleep(ctx, 10*time.Second)); err != nil {
		return err
	}
	command := c.software.retag()
	return c.agents[0].Do(func() error { return feed(nil, command[0], command[1:]...) })
}

// powerOffWithoutUDP blocks UDP between the zones, and later turns one host off.
func powerOffWithoutUDP(ctx context.Context, c *cluster) error {
	if err := errors.Join(blockUDP(), rig.Sleep(ctx, 15*time.Second)); err != nil {
		return err
	}
	victim := c.agents[len(c.agents)-1]
	if err := ip("link set " + victim.name + " nomaster"); err != nil {
		return err
	}
	c.unplugged = victim.host
	c.kill(func(a *agent) bool { return a == victim })
	return nil
}

// shouldList reports whether one agent should list another.
func (p *phase) shouldList(observer, member *agent) bool {
	return !p.apart || (observer.zone == lastZone) == (member.zone == lastZone)
}

const (
	never = time.Duration(math.MaxInt64)

	sampleInterval = 250 * time.Millisecond
	// finalWindow is the time at the end of a phase over which its final rates are taken.
	finalWindow = 5 * time.Second
)

// row is the result of a phase. Rates are per agent and second.
type row struct {
	phase                string
	watched              time.Duration
	rightAfter           time.Duration // from when on all views were right
	wrong                int           // verdicts about members that should have stayed listed
	packets, peak, final float64
	bytes, cpuMillis     float64
	switches             float64 // context switches
	// fullBytes is the rate over the phase's full length, so that runs which end at different times can be compared.
	// The time after an early end counts at the final rate.
	fullBytes float64
	megabytes float64
	kilobytes float64 // sent in all
}

func printHeader() {
	fmt.Printf("%d agents. Rates are per agent and second, and include headers, TCP and ARP. kB is an agent's total.\n\n", *nodes)
	fmt.Println("run          phase   watched  views right  wrong verdicts  packets  busiest s  last 5 s    bytes      kB  CPU ms     MB  context switches")
}

func timeText(d time.Duration) string {
	if d == never {
		return "never"
	}
	return fmt.Sprintf("%.1f s", d.Seconds())
}

func (r *row) print(label string) {
	seconds, right := r.watched.Seconds(), timeText(r.rightAfter)
	fmt.Printf("%-12s %-7s %5.0f s %12s %15d %8.1f %10.1f %9.1f %8.0f %7.1f %7.1f %6.1f %17.0f\n", label, r.phase, seconds,
		right, r.wrong, r.packets, r.peak, r.final, r.bytes, r.kilobytes, r.cpuMillis, r.megabytes, r.switches)
}

// runFleet takes a new cluster through the phases, and prints their rows.
func runFleet(ctx context.Context, label string, sw software, hosts []*host, phases []phase) ([]row, error) {
	if err := cutZones(nil); err != nil { // the previous run may have ended with a cut
		return nil, err
	}
	c, err := startCluster(ctx, label, sw, hosts)
	defer c.close()
	if err != nil {
		return nil, err
	}
	var rows []row
	for _, p := range phases {
		before, err := c.usage()
		if err != nil {
			return nil, err
		}
		if p.name == "start" {
			before = c.began
		}
		began, err := p.begin(ctx, c)
		if err != nil {
			return nil, err
		}
		r, err := p.watch(ctx, c, began, before)
		if err != nil {
			return nil, err
		}
		r.print(label)
		rows = append(rows, r)
	}
	return rows, nil
}

// begin ends the cuts of the previous phase and causes the fault. It returns the moment from which times count.
func (p *phase) begin(ctx context.Context, c *cluster) (time.Time, error) {
	began := time.Now()
	if err := cutZones(nil); err != nil || p.fault == nil {
		return began, err
	}
	err := p.fault(ctx, c)
	if p.brief {
		began = time.Now()
	}
	return began, err
}

// history has samples of the traffic, oldest first.
type history []usage

// rate returns the traffic per second over the last window, or over all samples if they span less.
func (h history) rate(window time.Duration) traffic {
	first, last := h[0], h[len(h)-1]
	for _, sample := range h {
		if last.at.Sub(sample.at) >= window {
			first = sample
		}
	}
	seconds := last.at.Sub(first.at).Seconds()
	return traffic{(last.packets - first.packets) / seconds, (last.bytes - first.bytes) / seconds}
}

// watch samples the views and the traffic until the phase is over. before precedes its fault.
func (p *phase) watch(ctx context.Context, c *cluster, began time.Time, before usage) (row, error) {
	r := row{phase: p.name, rightAfter: never}
	first, err := c.usage()
	if err != nil {
		return r, err
	}
	samples := history{first}
	for !p.over(&r, *steady) {
		if err := rig.Sleep(ctx, sampleInterval); err != nil {
			return r, err
		}
		sent, err := c.sent()
		if err != nil {
			return r, err
		}
		samples = append(samples, usage{traffic: sent, at: time.Now()})
		right, wrong, err := p.judgeViews(c.agents)
		if err != nil {
			return r, err
		}
		r.watched, r.final = time.Since(began), samples.rate(finalWindow).packets
		if time.Since(first.at) >= time.Second {
			r.peak = max(r.peak, samples.rate(time.Second).packets)
		}
		r.wrong += wrong
		r.rightAfter = min(r.rightAfter, r.watched)
		if !right {
			r.rightAfter = never
		}
	}
	mean, skipped := samples.rate(never), max(0, 1-r.watched.Seconds()/p.length.Seconds())
	r.packets, r.bytes = mean.packets, mean.bytes
	r.fullBytes = (1-skipped)*mean.bytes + skipped*samples.rate(finalWindow).bytes
	last, err := c.usage()
	if isJoin(p.name) {
		first, mean = before, history{before, last}.rate(never)
		r.packets, r.bytes = mean.packets, mean.bytes
	}
	r.kilobytes = (last.bytes - first.bytes) / 1000
	r.cpuMillis, r.megabytes = 1000*(last.cpu-first.cpu).Seconds()/last.at.Sub(first.at).Seconds(), last.megabytes
	r.switches = (last.switches - first.switches) / last.at.Sub(first.at).Seconds()
	return r, err
}

// over reports whether the phase ends with this result. If steady is zero, no phase ends early.
func (p *phase) over(r *row, steady time.Duration) bool {
	if r.watched >= p.length {
		return true
	}
	if steady == 0 || r.watched-r.rightAfter < steady {
		return false
	}
	return p.end == whenRight || p.end == whenIdle && r.final < idlePackets
}

// judgeViews reports whether all views are right now, and counts the wrong verdicts since the previous call.
func (p *phase) judgeViews(agents []*agent) (right bool, wrong int, err error) {
	right = true
	for _, observer := range agents {
		if err := observer.follow(); err != nil {
			return false, 0, err
		}
		verdicts := map[string]int{}
		for _, name := range observer.removed {
			verdicts[name]++
		}
		observer.removed = nil
		wanted := 0
		for _, member := range agents {
			if p.shouldList(observer, member) {
				wanted++
				right = right && observer.view[member.name]
				wrong += verdicts[member.name]
			}
		}
		right = right && len(observer.view) == wanted // it lists nobody who is dead or cut off
	}
	return right, wrong, nil
}
