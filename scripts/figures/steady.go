package main

import (
	"fmt"

	"heartbeat/simulator"
	"heartbeat/simulator/oracle"
)

// condition is a network that stays imperfect.
type condition struct {
	title string
	// keys are those of a scenario, and link a fault that begins at time 0.
	keys, link string
}

const lan = "network: {latency: 1ms}\n"

var conditions = []condition{
	{title: "1 ms one way", keys: lan},
	{title: "100 ms one way", keys: "network: {latency: 100ms, jitter: 1ms}\n"},
	{title: "80 to 160 ms one way", keys: "network: {latency: 120ms, jitter: 40ms}\n"},
	{title: "200 ms one way", keys: "network: {latency: 200ms, jitter: 1ms}\n"},
	{title: "Three regions, 130 ms apart", keys: lan +
		"zones: {a: {nodes: rest, latency: 130ms}, b: {nodes: rest, latency: 130ms}, c: {nodes: rest, latency: 130ms}}\n"},
	{title: "One host loses 10%", keys: lan + "zones: {bad: {nodes: n10, loss: 10%}}\n"},
	{title: "One host has no UDP", keys: lan, link: "from: n10, to: n1..n9, both: true, cut: true, only: udp"},
	{title: "All lose 5%", keys: "network: {latency: 1ms, loss: 5%}\n"},
	{title: "All lose 40%", keys: "network: {latency: 1ms, loss: 40%}\n"},
}

func (c condition) scenario(minutes int) []byte {
	text := fmt.Sprintf("version: 1\nname: steady\ncluster: {nodes: 10, warmup: 35s, join: {converged: true}}\n"+
		"seeds: 1-10\nduration: %dm\n%s", minutes, c.keys)
	if c.link != "" {
		text += fmt.Sprintf("timeline: [{at: 0s, for: %dm, link: {%s}}]\n", minutes, c.link)
	}
	return []byte(text)
}

func lastingConditions(p programs) ([]figure, error) {
	text := header(1, "Packets per node and second", "heartbeat", "memberlist", "heartbeat, `wan`", "memberlist, `wan`")
	for _, c := range conditions {
		cells := []string{c.title}
		for _, settings := range [][]string{nil, {"detector=upstream"}, {"profile=wan"}, {"profile=wan", "detector=upstream"}} {
			rate, err := p.steadyRate(c, settings)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", c.title, err)
			}
			cells = append(cells, fmt.Sprintf("%.1f", rate))
		}
		text += row(cells...)
	}
	return []figure{{measurements, "steady", text}}, nil
}

// steadyRate is the packet rate in minutes 3 to 6. A shorter run of the same seeds has the packets of the onset.
func (p programs) steadyRate(c condition, settings []string) (oracle.Number, error) {
	const from, to = 3, 6
	onset, err := p.packetsPerNode(c.scenario(from), settings)
	if err != nil {
		return 0, err
	}
	all, err := p.packetsPerNode(c.scenario(to), settings)
	return (all - onset) / ((to - from) * 60), err
}

// packetsPerNode is the mean of the runs.
func (p programs) packetsPerNode(scenario []byte, settings []string) (oracle.Number, error) {
	e, err := simulator.Parse("steady.yaml", scenario, settings...)
	if err != nil {
		return 0, err
	}
	r, err := p.runExactly(e, "steady", settings)
	if err != nil {
		return 0, err
	}
	var sum oracle.Number
	for _, run := range r.Runs {
		sum += (run.Load.UDP.PacketsOut + run.Load.TCP.PacketsOut) * run.End
	}
	return sum / oracle.Number(len(r.Runs)), nil
}
