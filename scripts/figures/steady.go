package main

import (
	"fmt"

	"heartbeat/simulator"
	"heartbeat/simulator/oracle"
)

// condition is a network that stays imperfect.
type condition struct {
	title string
	// keys are those of a scenario, link a fault that begins at time 0, and flap its cycle, if it has one.
	keys, link, flap string
}

const lan = "network: {latency: 1ms}\n"

var conditions = []condition{
	{title: "1 ms one way", keys: lan},
	{title: "100 ms one way", keys: "network: {latency: 100ms, jitter: 1ms}\n"},
	{title: "80 to 160 ms one way", keys: "network: {latency: 120ms, jitter: 40ms}\n"},
	{title: "200 ms one way", keys: "network: {latency: 200ms, jitter: 1ms}\n"},
	{title: "Three regions, 130 ms apart", keys: lan +
		"zones: {a: {nodes: rest, latency: 130ms}, b: {nodes: rest, latency: 130ms}, c: {nodes: rest, latency: 130ms}}\n"},
	{title: "170 ms more, for 20 s in every 40", keys: lan, link: "from: all, to: all, delay: 170ms",
		flap: "down: 20s, up: 20s"},
	{title: "One host's round trip is 1.8 s", keys: lan, link: "from: n10, to: n1..n9, both: true, delay: 900ms"},
	{title: "One host loses 10%", keys: lan + "zones: {bad: {nodes: n10, loss: 10%}}\n"},
	{title: "One host has no UDP", keys: lan, link: "from: n10, to: n1..n9, both: true, cut: true, only: udp"},
	{title: "Only TCP passes", keys: lan, link: "from: all, to: all, cut: true, only: udp"},
	{title: "All lose 5%", keys: "network: {latency: 1ms, loss: 5%}\n"},
	{title: "All lose 40%", keys: "network: {latency: 1ms, loss: 40%}\n"},
}

func (c condition) scenario(minutes int) []byte {
	text := fmt.Sprintf("version: 1\nname: steady\ncluster: {nodes: 10, warmup: 35s, join: {converged: true}}\n"+
		"seeds: 1-10\nduration: %dm\n%s", minutes, c.keys)
	if c.link == "" {
		return []byte(text)
	}
	step := fmt.Sprintf("at: 0s, for: %dm, link: {%s}", minutes, c.link)
	if c.flap != "" {
		step += ", flap: {" + c.flap + "}"
	}
	return []byte(text + "timeline: [{" + step + "}]\n")
}

// traffic is what a node sends. The bytes include the headers.
type traffic struct{ packets, bytes oracle.Number }

func lastingConditions(p programs) ([]figure, error) {
	text := header(1, "Packets (and bytes) per node and second",
		"heartbeat", "memberlist", "heartbeat, `wan`", "memberlist, `wan`")
	for _, c := range conditions {
		cells := []string{c.title}
		for _, settings := range [][]string{nil, {"detector=upstream"}, {"profile=wan"}, {"profile=wan", "detector=upstream"}} {
			rate, err := p.steadyRate(c, settings)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", c.title, err)
			}
			cells = append(cells, fmt.Sprintf("%.1f (%.0f)", rate.packets, rate.bytes))
		}
		text += row(cells...)
	}
	return []figure{{measurements, "steady", text}}, nil
}

// steadyRate is the traffic per second in minutes 3 to 6. A shorter run of the same seeds has that of the onset.
func (p programs) steadyRate(c condition, settings []string) (traffic, error) {
	const from, to = 3, 6
	const seconds = (to - from) * 60
	onset, err := p.sentPerNode(c.scenario(from), settings)
	if err != nil {
		return traffic{}, err
	}
	all, err := p.sentPerNode(c.scenario(to), settings)
	return traffic{(all.packets - onset.packets) / seconds, (all.bytes - onset.bytes) / seconds}, err
}

// sentPerNode is the mean of the runs.
func (p programs) sentPerNode(scenario []byte, settings []string) (traffic, error) {
	e, err := simulator.Parse("steady.yaml", scenario, settings...)
	if err != nil {
		return traffic{}, err
	}
	r, err := p.runExactly(e, "steady", settings)
	if err != nil {
		return traffic{}, err
	}
	var sum traffic
	for _, run := range r.Runs {
		sum.packets += (run.Load.UDP.PacketsOut + run.Load.TCP.PacketsOut) * run.End
		sum.bytes += wireBytes(run.Load.UDP, run.Load.TCP) * run.End
	}
	runs := oracle.Number(len(r.Runs))
	return traffic{sum.packets / runs, sum.bytes / runs}, nil
}
