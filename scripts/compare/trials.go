package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// trial is a scenario of the paired comparison.
type trial struct {
	name           string
	nodes, seconds int
	// cluster has further keys of the cluster, and network replaces the default network.
	cluster, network string
	steps            []string
	// minority is the number of nodes, from n1, that the first step cuts off for long enough to notice.
	minority int
	// deaf says that the first step makes n1 useless to the others, although it still hears from them.
	deaf bool
	// tail says that the trial also gets the many seeds that a rare late verdict needs to show.
	tail bool
}

func steps(all ...string) []string { return all }

func powerOff(at int, nodes string) string {
	return fmt.Sprintf("at: %ds, kill: {nodes: %s, machine: true}", at, nodes)
}

const (
	starved  = "cpu: 0.45%"
	halfSlow = "at: 0s, for: 70s, stall: {nodes: n5..n16, late: 500ms..1500ms}"
	lossless = "latency: 2ms, jitter: 1ms"
)

// trials each exercise a mechanism of the detector. Most faults that should cause no verdict come with a dead host, so
// that a detector cannot win by waiting longer.
var trials = []trial{
	{name: "kill", nodes: 30, seconds: 14, steps: steps("at: 1s, every: 3300ms, times: 3, kill: {nodes: one}")},
	{name: "host", nodes: 30, seconds: 38, steps: steps("at: 1s, every: 11300ms, times: 3, kill: {nodes: one, machine: true}")},
	{name: "freeze", nodes: 30, seconds: 34,
		steps: steps("at: 1s, for: 4500ms, every: 10300ms, times: 3, pause: {nodes: one, machine: true}")},
	{name: "pause", nodes: 30, seconds: 50,
		steps: steps("at: 1s, for: 6s, pause: {nodes: n1}", "at: 12s, for: 10s, every: 20s, times: 2, pause: {nodes: n2}")},
	{name: "loss", nodes: 30, seconds: 40,
		steps: steps("at: 0s, for: 40s, link: {from: all, to: all, loss: 20%}", powerOff(15, "n30"))},
	{name: "slow", nodes: 30, seconds: 50,
		steps: steps("at: 0s, for: 50s, stall: {nodes: n1..n3, late: 500ms..2500ms}", powerOff(30, "n30"))},
	{name: "all-slow", nodes: 12, seconds: 70,
		steps: steps("at: 0s, for: 70s, stall: {nodes: all, late: 300ms..3s}", powerOff(21, "n12"))},
	{name: "dead-among-slow", nodes: 24, seconds: 70, network: lossless, tail: true,
		steps: steps(halfSlow, powerOff(30, "n4"))},
	{name: "zone-among-slow", nodes: 24, seconds: 70, steps: steps(halfSlow, powerOff(30, "n19..n24"))},
	{name: "half-slow", nodes: 10, seconds: 55,
		steps: steps("at: 0s, for: 55s, stall: {nodes: n1..n5, late: 500ms..1500ms}", powerOff(30, "n10"))},
	{name: "tcp-only", nodes: 12, seconds: 70,
		steps: steps("at: 0s, for: 70s, link: {from: all, to: all, cut: true, only: udp}", powerOff(15, "n12"))},
	{name: "racks", nodes: 30, seconds: 45,
		steps: steps("at: 0s, for: 45s, link: {from: n1..n10, to: n11..n20, cut: true, both: true}", powerOff(25, "n30"))},
	{name: "relay", nodes: 11, seconds: 60,
		steps: steps("at: 0s, for: 60s, link: {from: n11, to: n2..n10, cut: true, both: true}", powerOff(40, "n10"))},
	{name: "deaf", nodes: 20, seconds: 150, deaf: true, steps: steps("at: 0s, for: 150s, link: {from: all, to: n1, loss: 80%}")},
	{name: "half", nodes: 30, seconds: 35, steps: steps(powerOff(1, "n16..n30"))},
	{name: "most-cut", nodes: 30, seconds: 40,
		steps: steps("at: 0s, for: 40s, link: {from: n1, to: n4..n30, cut: true, both: true}")},
	{name: "kills", nodes: 30, seconds: 20, steps: steps("at: 1s, kill: {nodes: n21..n30}")},
	{name: "zone", nodes: 45, seconds: 25, steps: steps(powerOff(1, "n31..n45"))},
	{name: "zone-pause", nodes: 32, seconds: 28,
		steps: steps("at: 1s, for: 7s, pause: {nodes: n1..n7}", powerOff(1, "n26..n32"))},
	{name: "cut", nodes: 30, seconds: 22, steps: steps("at: 1s, for: 4s, partition: {groups: [n1..n10]}")},
	{name: "split", nodes: 30, seconds: 62, minority: 10, steps: steps("at: 0s, for: 45s, partition: {groups: [n1..n10]}")},
	{name: "isolate", nodes: 30, seconds: 60, minority: 1, steps: steps("at: 0s, for: 45s, partition: {groups: [n1]}")},
	{name: "cpu-blip", nodes: 45, seconds: 55, cluster: starved, network: lossless,
		steps: steps("at: 10s, for: 3s, partition: {groups: [n1..n15]}")},
	{name: "cpu-split", nodes: 36, seconds: 80, cluster: starved, network: lossless, minority: 12,
		steps: steps("at: 5s, for: 40s, partition: {groups: [n1..n12]}")},
	{name: "flapping-zone", nodes: 24, seconds: 70,
		steps: steps("at: 1s, for: 50s, flap: {down: 4s, up: 6s}, partition: {groups: [n1..n8]}", powerOff(35, "n24"))},
	{name: "five", nodes: 5, seconds: 100, minority: 2, steps: steps(
		"at: 1s, for: 20s, partition: {groups: [n1..n2]}",
		"at: 35s, for: 20s, link: {from: n1..n2, to: n4..n5, cut: true, both: true}",
		"at: 60s, for: 3s, partition: {groups: [n5]}", powerOff(75, "n3"))},
	{name: "wan", nodes: 15, seconds: 150, cluster: "profile: wan", network: "latency: 80ms, jitter: 20ms, loss: 2%", steps: steps(
		"at: 1s, for: 10s, partition: {groups: [n1..n5]}", "at: 40s, kill: {nodes: n14}", powerOff(70, "n15"))},
	{name: "regions", nodes: 12, seconds: 120, network: lossless, steps: steps(
		"at: 0s, for: 120s, link: {from: n1..n4, to: n5..n12, delay: 130ms, both: true}",
		"at: 0s, for: 120s, link: {from: n5..n8, to: n9..n12, delay: 130ms, both: true}",
		"at: 60s, for: 4s, pause: {nodes: n2, machine: true}", "at: 80s, kill: {nodes: n6}", powerOff(100, "n12"))},
	{name: "lossy-host", nodes: 12, seconds: 180, network: lossless, steps: steps(
		"at: 0s, for: 180s, link: {from: n1, to: n2..n12, loss: 10%, both: true}", powerOff(150, "n12"))},
	{name: "mixed", nodes: 15, seconds: 70, cluster: "upstream: [n3, n6, n9, n12, n15]", steps: steps(
		"at: 1s, for: 4s, partition: {groups: [n1..n5]}", "at: 15s, for: 6s, pause: {nodes: n7}",
		"at: 30s, kill: {nodes: n13}", powerOff(45, "n15"))},
}

func trialsNamed(name *regexp.Regexp) []trial {
	return slices.DeleteFunc(slices.Clone(trials), func(t trial) bool { return !name.MatchString(t.name) })
}

// scenario returns the file. The warm-up lets all members enter the last stable view.
func (t trial) scenario() string {
	// The builds may differ in their default for encryption.
	cluster := fmt.Sprintf("nodes: %d, encryption: true, warmup: 35s, join: {converged: true}", t.nodes)
	if t.cluster != "" {
		cluster += ", " + t.cluster
	}
	network := t.network
	if network == "" {
		network = lossless + ", loss: 0.5%"
	}
	return fmt.Sprintf("version: 1\nname: %s\ncluster: {%s}\nnetwork: {%s}\nduration: %ds\ntimeline:\n  - {%s}\n",
		t.name, cluster, network, t.seconds, strings.Join(t.steps, "}\n  - {"))
}
