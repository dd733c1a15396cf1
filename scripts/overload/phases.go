//go:build linux

package main

import (
	"context"
	"fmt"
	"math"
	"time"

	"heartbeat/scripts/internal/rig"
)

// phase is a state of the network, and how long the cluster is watched in it.
type phase struct {
	name   string
	cut    [][2]int      // pairs of zones
	cutFor time.Duration // if positive, the cut ends after this time, and length counts from then
	length time.Duration
	apart  bool // the last zone and the others should declare each other failed
}

const lastZone = zones - 1

var (
	idle         = phase{name: "idle", length: 20 * time.Second}
	isolation    = [][2]int{{0, lastZone}, {1, lastZone}}
	phasesByName = map[string][]phase{
		"idle":   {idle},
		"blip":   {{name: "blip", cut: isolation, cutFor: 3 * time.Second, length: 25 * time.Second}},
		"bridge": {{name: "bridge", cut: [][2]int{{1, lastZone}}, length: 45 * time.Second}},
		"split": {
			{name: "split", cut: isolation, length: 45 * time.Second, apart: true},
			{name: "heal", length: 40 * time.Second},
		},
	}
)

// shouldList reports whether one agent should list another.
func (p *phase) shouldList(observer, member *agent) bool {
	return !p.apart || (observer.zone == lastZone) == (member.zone == lastZone)
}

const (
	never = time.Duration(math.MaxInt64)

	// finalSamples is the number of seconds at the end of a phase over which its final packet rate is taken.
	finalSamples = 5
)

// row is the result of a phase. Rates are per agent and second.
type row struct {
	phase                string
	rightAfter           time.Duration // from when on all views were right
	wrong                int           // verdicts about members that should have stayed listed
	packets, peak, final float64
	bytes, cpuMillis     float64
	megabytes            float64
}

func printHeader() {
	fmt.Printf("%d agents. Rates are per agent and second, and include headers, TCP and ARP.\n\n", *nodes)
	fmt.Println("run          phase   views right  wrong verdicts  packets  busiest s  last 5 s    bytes  CPU ms     MB")
}

func (r *row) print(label string) {
	right := "never"
	if r.rightAfter != never {
		right = fmt.Sprintf("%.0f s", r.rightAfter.Seconds())
	}
	fmt.Printf("%-12s %-7s %11s %15d %8.1f %10.1f %9.1f %8.0f %7.1f %6.1f\n",
		label, r.phase, right, r.wrong, r.packets, r.peak, r.final, r.bytes, r.cpuMillis, r.megabytes)
}

// runFleet takes a new cluster through the phases, and prints their rows.
func runFleet(ctx context.Context, label string, sw software, hosts []*host, phases []phase) ([]row, error) {
	if err := cutZones(nil); err != nil {
		return nil, err
	}
	c, err := startCluster(ctx, label, sw, hosts)
	defer c.close()
	if err != nil {
		return nil, err
	}
	var rows []row
	for _, p := range phases {
		if err := p.begin(ctx); err != nil {
			return nil, err
		}
		r, err := p.watch(ctx, c)
		if err != nil {
			return nil, err
		}
		r.print(label)
		rows = append(rows, r)
	}
	return rows, nil
}

func (p *phase) begin(ctx context.Context) error {
	if err := cutZones(p.cut); err != nil || p.cutFor == 0 {
		return err
	}
	if err := rig.Sleep(ctx, p.cutFor); err != nil {
		return err
	}
	return cutZones(nil)
}

// watch samples the views and the traffic once per second.
func (p *phase) watch(ctx context.Context, c *cluster) (row, error) {
	r := row{phase: p.name, rightAfter: never}
	began := time.Now()
	first, err := c.usage()
	if err != nil {
		return r, err
	}
	samples := []usage{first}
	packetRate := func(count int) float64 {
		from, to := samples[max(0, len(samples)-1-count)], samples[len(samples)-1]
		return (to.packets - from.packets) / to.at.Sub(from.at).Seconds()
	}
	for len(samples) == 1 || time.Since(began) < p.length {
		if err := rig.Sleep(ctx, time.Second); err != nil {
			return r, err
		}
		sent, err := c.sent()
		if err != nil {
			return r, err
		}
		samples = append(samples, usage{traffic: sent, at: time.Now()})
		r.peak = max(r.peak, packetRate(1))
		right, wrong, err := p.judgeViews(c.agents)
		if err != nil {
			return r, err
		}
		r.wrong += wrong
		r.rightAfter = min(r.rightAfter, time.Since(began))
		if !right {
			r.rightAfter = never
		}
	}
	last, err := c.usage()
	seconds := last.at.Sub(first.at).Seconds()
	r.packets, r.final = packetRate(len(samples)), packetRate(finalSamples)
	r.bytes, r.megabytes = (last.bytes-first.bytes)/seconds, last.megabytes
	r.cpuMillis = 1000 * (last.cpu - first.cpu).Seconds() / seconds
	return r, err
}

// judgeViews reports whether all views are right now, and counts the wrong verdicts since the previous call.
func (p *phase) judgeViews(agents []*agent) (right bool, wrong int, err error) {
	right = true
	for _, observer := range agents {
		removed, err := observer.follow()
		if err != nil {
			return false, 0, err
		}
		verdicts := map[string]int{}
		for _, name := range removed {
			verdicts[name]++
		}
		for _, member := range agents {
			wanted := p.shouldList(observer, member)
			right = right && observer.view[member.name] == wanted
			if wanted {
				wrong += verdicts[member.name]
			}
		}
	}
	return right, wrong, nil
}
