package simulator

import (
	"maps"
	"testing"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/testtier"
)

func runOnce(t *testing.T, text string, set ...string) oracle.RunResult {
	t.Helper()
	e, err := Parse("test.yaml", []byte("version: 1\nname: test\n"+text), set...)
	if err != nil {
		t.Fatal(err)
	}
	return holds(t, e).Runs[0]
}

// These are the settings that real engines give agents for the memberlist arm.
func TestAgentsAsMemberlistRunNoLinkTests(t *testing.T) {
	testtier.System(t)
	const lossy = "cluster: {nodes: 6}\nnetwork: {latency: 1ms, loss: 10%}\nduration: 2m"
	alone := runOnce(t, lossy, "detector=upstream").Load.UDP.PacketsOut
	agents := runOnce(t, lossy, engineAlone("detector=memberlist")...).Load.UDP.PacketsOut
	if agents > 2*alone {
		t.Errorf("agents send %.1f packets per second, and memberlist alone %.1f", agents, alone)
	}
}

// Upstream memberlist needs more than 4 s for a killed process, and the replacement uses the kernel's refusal.
func TestReplacementIsAnArm(t *testing.T) {
	runOnce(t, `cluster: {nodes: 5, detector: replacement, warmup: 35s}
network: {latency: 1ms}
timeline: [{at: 1s, kill: {node: n3}}]
duration: 10s
expect: [{detected: {max: 4s}}, {false_positives: {max: 0}}]`)
}

// With the default number of retransmissions, a node of upstream memberlist misses n6's return in about one run of 300,
// and then waits for its next state exchange.
func TestMixedCluster(t *testing.T) {
	run := runOnce(t, `cluster: {nodes: 6, upstream: n4..n6, encryption: true, join: {converged: true}}
network: {latency: 1ms}
timeline: [{at: 1s, for: 25s, pause: {node: n2, machine: true}}, {at: 40s, restart: {node: n6, down: 20s}}]
duration: 80s
expect: [{detected: {max: 20s}}, {converged: 15s}]`, "gossip.retransmit_mult=10")
	plain := map[string]bool{}
	for _, e := range run.Examples {
		if e.Subject == "n2" {
			plain[e.Observer] = e.Reason == "memberlist declared it dead"
		}
	}
	if want := map[string]bool{"n1": false, "n3": false, "n4": true, "n5": true, "n6": true}; !maps.Equal(plain, want) {
		t.Errorf("verdicts by memberlist alone: %v, want %v", plain, want)
	}
}

func TestArmsStartAlike(t *testing.T) {
	e := parse(t, "{version: 1, name: a, cluster: {nodes: 3, join: {converged: true}}, zones: {far: {nodes: 1}}, duration: 1s}")
	for _, tt := range []struct {
		first, second string
		firstJoins    bool
	}{
		{"loss=1%", "detector=upstream", true},
		{"loss=1%", "detector=replacement", true},
		{"loss=1%", "loss=2%", false},
		{"converged=true", "detector=upstream", false},
		{"cpu=1%", "detector=upstream", false},
		{"uplink=1mbit", "detector=upstream", false},
	} {
		exps, err := experimentsOf(e, []Arm{{Set: []string{tt.first}}, {Set: []string{tt.second}}})
		if err != nil {
			t.Fatal(err)
		}
		inChild, err := exps[0].With() // as a child process and explain read it
		if err != nil || inChild.Scenario.Cluster.Join.Converged == tt.firstJoins {
			t.Errorf("%+v does not hold: %v", tt, err)
		}
	}
}
