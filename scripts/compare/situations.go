package main

import (
	"fmt"
	"math"
	"time"
)

// situation is a scenario at any size, with the figures that the table shows for it.
type situation struct {
	name, title string
	// sizes selects among the sizes of the command line; minNodes excludes the smaller ones of those.
	sizes    []int
	minNodes int
	// body returns the scenario's keys other than version, name, cluster, network and seeds.
	body     func(nodes int) string
	measures []measure
	// matched raises verdict.silence until heartbeat fails a dead host about as late as memberlist. It has ten runs.
	matched bool
}

func timeline(duration string, steps ...string) func(int) string {
	text := "duration: " + duration + "\n"
	if len(steps) > 0 {
		text += "timeline:\n"
	}
	for _, step := range steps {
		text += "  - {" + step + "}\n"
	}
	return func(int) string { return text }
}

// cut partitions the first nodes from the rest for 4 s.
func cut(fraction int) func(int) string {
	return func(nodes int) string {
		return timeline("25s", fmt.Sprintf("at: 1s, for: 4s, partition: {groups: [n1..n%d]}", max(1, nodes/fraction)))(nodes)
	}
}

// cutLinks cuts the links between two ranges of nodes for 2 min.
func cutLinks(first, last, otherFirst, otherLast int) string {
	return timeline("120s", fmt.Sprintf("at: 0s, for: 120s, link: {from: n%d..n%d, to: n%d..n%d, both: true, cut: true}",
		first, last, otherFirst, otherLast))(0)
}

func pause(length time.Duration, host bool) func(int) string {
	return timeline((length + 12*time.Second).String(), fmt.Sprintf("at: 1s, for: %v, pause: {nodes: one, machine: %t}", length, host))
}

const slowNodes = "at: 0s, for: %s, stall: {nodes: 10%%, late: 500ms..2500ms}"

var (
	detection = []measure{timeTo("unreachable", 50), timeTo("failed", 50), timeTo("failed", 99)}
	partial   = []measure{falsePositives, packetsSent}

	idle = situation{name: "idle", title: "Idle for 2 min", body: timeline("120s"), measures: []measure{packetsSent, bytesSent}}
	slow = situation{name: "slow", title: "10% of the nodes read 0.5 to 2.5 s late for 2 min", minNodes: 10,
		body: timeline("120s", fmt.Sprintf(slowNodes, "120s")), measures: []measure{falsePositives, needlessWithdrawals, packetsSent}}
	deadZone = situation{name: "dead-zone", title: "A third of the hosts lose power (the next 30 s)", minNodes: 10,
		body:     timeline("30s", "at: 0s, kill: {nodes: 33%, machine: true}"),
		measures: []measure{timeTo("failed", 50), timeTo("failed", 99), packetsSent}}
	powerLoss = situation{name: "power-loss", title: "A host loses power",
		body: timeline("25s", "at: 1s, kill: {nodes: one, machine: true}"), measures: detection}
)

// situations are the rows of the table.
var situations = []situation{
	{name: "kill", title: "A process is killed", body: timeline("25s", "at: 1s, kill: {nodes: one}"), measures: detection},
	{name: "kill-after-churn", title: "A process is killed after most nodes have restarted", sizes: []int{10},
		body:     timeline("45s", "at: 0s, restart: {nodes: n3..n10, graceful: true, down: 1s, stagger: 2s}", "at: 20s, kill: {nodes: one}"),
		measures: detection},
	powerLoss,
	{name: "paused-process", title: "A process is paused for 6 s", body: pause(6*time.Second, false), measures: []measure{runsWithVerdict}},
	withMeasures(freeze(4500*time.Millisecond), runsWithVerdict),
	withMeasures(freeze(7*time.Second), runsWithVerdict),
	atEqualSpeed(withMeasures(powerLoss, timeTo("failed", 50)), 30, 100),
	atEqualSpeed(withMeasures(freeze(7*time.Second), runsWithVerdict), 30),
	atEqualSpeed(withMeasures(freeze(9*time.Second), runsWithVerdict), 100),
	{name: "rack", title: "A rack (a fifth of the nodes) is cut off for 4 s", minNodes: 10, body: cut(5), measures: []measure{runsWithVerdict}},
	{name: "site", title: "A site (a third of the nodes) is cut off for 4 s", body: cut(3), measures: []measure{runsWithVerdict}},
	{name: "tcp-only", title: "Only TCP passes, and a host loses power",
		body:     timeline("150s", "at: 1s, for: 149s, link: {from: all, to: all, cut: true, only: udp}", "at: 16s, kill: {nodes: one, machine: true}"),
		measures: []measure{falsePositives, timeTo("failed", 50), timeTo("failed", 99), packetsSent}},
	{name: "half-reachable", title: "One host cannot reach 60% of the others for 2 min", sizes: []int{10, 30}, measures: partial,
		body: func(nodes int) string { return cutLinks(1, 1, 2, 1+nodes*6/10) }},
	{name: "two-racks", title: "Two of three racks cannot reach each other for 2 min", minNodes: 10, measures: partial,
		body: func(nodes int) string { return cutLinks(1, nodes/3, nodes/3+1, 2*(nodes/3)) }},
	{name: "loss-12", title: "12% of the packets are lost for 2 min", sizes: []int{10, 30},
		body: timeline("120s", "at: 0s, for: 120s, link: {from: all, to: all, loss: 12%}"), measures: []measure{falsePositives, packetsSent}},
	{name: "lossy", title: "20% of the packets are lost for 1 min", sizes: []int{10, 30},
		body: timeline("60s", "at: 0s, for: 60s, link: {from: all, to: all, loss: 20%}"), measures: []measure{falsePositives, needlessWithdrawals, packetsSent}},
	{name: "loss-40", title: "40% of the packets are lost for 1 min", sizes: []int{10, 30}, measures: partial,
		body: timeline("60s", "at: 0s, for: 60s, link: {from: all, to: all, loss: 40%}")},
	{name: "second-outage", title: "A host returns from its second freeze of 12 s within a minute", sizes: []int{10},
		body:     timeline("100s", "at: 1s, for: 12s, every: 30s, times: 2, pause: {nodes: n1, machine: true}"),
		measures: []measure{healing}},
	slow,
	deadZone,
	{name: "split", title: "A split in half for 1 min, and the next 30 s",
		body: timeline("90s", "at: 0s, for: 60s, partition: {shape: halves}"), measures: []measure{falsePositives, bytesSent, healing}},
	idle,
}

// freezeLengths are the points of the plot. The longer ones include the range in which memberlist waits longer.
var freezeLengths = []float64{2, 4, 4.5, 5, 6, 7, 8, 10, 12}

func freeze(length time.Duration) situation {
	return situation{
		name: fmt.Sprintf("frozen-host-%d", length.Milliseconds()), title: fmt.Sprintf("A host is frozen for %v s", length.Seconds()),
		body: pause(length, true),
	}
}

func atEqualSpeed(s situation, sizes ...int) situation {
	s.name, s.title, s.sizes, s.matched = s.name+"-matched", s.title+", at equal detection time", sizes, true
	return s
}

// matchedSilence is memberlist's shortest suspicion at that size, plus the two seconds that an accusation takes.
func matchedSilence(nodes int) string {
	return fmt.Sprintf("verdict.silence=%.1fs", 4*math.Log10(float64(nodes))+2)
}

func withMeasures(s situation, measures ...measure) situation {
	s.measures = measures
	return s
}

// scenario returns the file. The warm-up lets all members enter the last stable view.
func (s situation) scenario(nodes, seeds int) string {
	return fmt.Sprintf(`version: 1
name: %s
cluster: {nodes: %d, warmup: 35s, join: {converged: true}}
network: {latency: 2ms, jitter: 1ms, loss: 0.5%%}
seeds: 1-%d
%s`, s.name, nodes, seeds, s.body(nodes))
}
