package simulator_test

import (
	"cmp"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"heartbeat/scripts/search"
	"heartbeat/simulator"
	"heartbeat/simulator/internal/replay"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/scenario"
	"heartbeat/simulator/testtier"
)

var replayRandom = flag.Uint64("replay-random", 0, "TestExactReplay runs all built-in scenarios and this many random ones")

// built returns the heartbeat of `make build`, which the Makefile passes to system tests.
func built(t *testing.T) string {
	t.Helper()
	bin := os.Getenv("HEARTBEAT_BIN")
	testtier.Need(t, bin != "", "HEARTBEAT_BIN, the path of bin/heartbeat after make build")
	return bin
}

func TestExactReplay(t *testing.T) {
	testtier.System(t)
	replayer := filepath.Join(filepath.Dir(built(t)), simulator.ReplayerName)
	sources := map[string]string{}
	for _, b := range scenario.Builtins() {
		if *replayRandom > 0 || strings.Contains(" halves takeover-cut-off lost-sessions unwell ", " "+b.Name+" ") {
			sources[b.Name] = string(b.Data)
		}
	}
	for number := range *replayRandom {
		s := search.Draw(search.All, number)
		sources[s.Name] = s.YAML
	}
	check := func(name, source string, set ...string) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			hashes := func(seeds string, opts simulator.Options) (hashes []string) {
				e, err := simulator.Parse(name, []byte(source), append(set, "seeds="+seeds)...)
				if err != nil {
					t.Fatal(err)
				}
				opts.Replayer = replayer
				res, err := simulator.Run(t.Context(), e, opts)
				if err != nil {
					t.Fatal(err)
				}
				for _, run := range res.Runs {
					if !run.Exact {
						t.Fatalf("seed %d is not exact", run.Seed)
					}
					hashes = append(hashes, run.TraceHash)
				}
				return hashes
			}
			first := hashes("1-2", simulator.Options{Jobs: 2})
			again, traced := hashes("1", simulator.Options{Jobs: 1}), hashes("1", simulator.Options{TraceDir: t.TempDir()})
			if first[0] == first[1] || again[0] != first[0] || traced[0] != first[0] {
				t.Errorf("seeds 1 and 2 gave %v; seed 1 again %v, and with a trace %v", first, again, traced)
			}
		})
	}
	for name, source := range sources {
		check(name, source)
	}
	// Many timers fall due together, and collections reuse addresses.
	check("crowded", "{version: 1, name: crowded, cluster: {nodes: 60, join: {converged: true}}, duration: 15s, "+
		"timeline: [{at: 1s, for: 10s, partition: {shape: halves}}]}")
	check("upstream", sources["halves"], "detector=upstream", "encryption=true")
}

// On a busy machine the replayer waits for its job, and the runtime's own goroutines start meanwhile.
func TestALateStartReplays(t *testing.T) {
	testtier.System(t)
	replayer := filepath.Join(filepath.Dir(built(t)), simulator.ReplayerName)
	late := filepath.Join(t.TempDir(), simulator.ReplayerName)
	if err := os.WriteFile(late, []byte("#!/bin/sh\n{ sleep 1; cat; } | '"+replayer+"' child\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	// The start of so many nodes overflows the scheduler's run queue.
	e, err := simulator.Parse("large.yaml", []byte("{version: 1, name: large, seeds: 1, duration: 3s, "+
		"cluster: {nodes: 300, warmup: 1s, join: {converged: true}}, timeline: [{at: 0s, kill: n1}]}"))
	if err != nil {
		t.Fatal(err)
	}
	hash := func(replayer string) string {
		res, err := simulator.Run(t.Context(), e, simulator.Options{Replayer: replayer})
		if err != nil {
			t.Fatal(err)
		}
		run := res.Runs[0]
		if run.BrokenOff != "" || run.Suspicion == nil { // empty traces would be equal too
			t.Fatalf("the run did not reach a suspicion, or was aborted: %q", run.BrokenOff)
		}
		return run.TraceHash
	}
	if got, want := hash(late), hash(replayer); got != want {
		t.Errorf("after a late start the hash is %s instead of %s", got, want)
	}
}

func TestEqualSettingsReplayEqually(t *testing.T) {
	testtier.System(t)
	opts := simulator.Options{Replayer: filepath.Join(filepath.Dir(built(t)), simulator.ReplayerName)}
	run := func(set ...string) *result.Result {
		e, err := simulator.Load("three-faults", append(set, "seeds=11"))
		if err != nil {
			t.Fatal(err)
		}
		res, err := simulator.Run(t.Context(), e, opts)
		if err != nil {
			t.Fatal(err)
		}
		return res
	}
	plain := run()
	var all []string
	for key, value := range plain.Settings {
		if value != "" && key != "profile" {
			all = append(all, key+"="+value)
		}
	}
	for _, set := range [][]string{all, {"probe.interval=1000ms"}, {"nodes=5", "loss=0", "zones.left.loss=0", "timeline[0].for=25s"}} {
		if got, want := run(set...).Runs[0].TraceHash, plain.Runs[0].TraceHash; got != want {
			t.Errorf("with %q the hash is %s instead of %s", set, got, want)
		}
	}
	if run("detector=upstream").Runs[0].TraceHash != run("detector=upstream", "probe.indirect=3").Runs[0].TraceHash {
		t.Error("a default value changes a run of upstream memberlist")
	}
}

func TestSeedsAndExpectationsDoNotChangeARun(t *testing.T) {
	testtier.System(t)
	opts := simulator.Options{Replayer: filepath.Join(filepath.Dir(built(t)), simulator.ReplayerName)}
	const base = `version: 1
cluster: {nodes: 5, leads: {voters: n1..n3, candidates: {a: all, b: all, c: all, d: all}}}
network: {latency: 1ms}
timeline: [{at: 1s, kill: n4}, {at: 5s, leave: n5}]
duration: 15s
`
	var want string
	for _, edit := range []string{
		"name: a\nseeds: 2",
		"name: a\nseeds: 1-2",
		"name: b\nseeds: 2\ndescription: Another text.",
		"name: a\nseeds: 2\nexpect: [false_positives: 0, converged: 5s]",
		"name: a\nseeds: 2\nexpect: [detected: {node: n4, max: 9s}, load: {bytes_per_node_second: {max: 1}}]",
	} {
		e, err := simulator.Parse("a.yaml", []byte(base+edit))
		if err != nil {
			t.Fatal(err)
		}
		res, err := simulator.Run(t.Context(), e, opts)
		if err != nil {
			t.Fatal(err)
		}
		got := res.Runs[len(res.Runs)-1].TraceHash
		want = cmp.Or(want, got)
		if got != want {
			t.Errorf("with %q the hash is %s instead of %s", edit, got, want)
		}
	}
}

func TestTheAgentHasTheStockRuntime(t *testing.T) {
	testtier.System(t)
	out, err := exec.Command(built(t), "version").Output()
	if err != nil || !strings.Contains(string(out), "go1.") || strings.Contains(string(out), replay.VersionSuffix) {
		t.Errorf("heartbeat version: %v\n%s", err, out)
	}
	out, err = exec.Command(testtier.NeedProgram(t, "make"), "-C", "..", "-n", "build", "install", "package", "image").Output()
	if err != nil {
		t.Fatal(err)
	}
	agents := 0
	for _, command := range strings.Split(string(out), " build ")[1:] {
		if flags, target, ok := strings.Cut(command, " ./"); ok && strings.Fields(target)[0] == "cmd/heartbeat" {
			if agents++; strings.Contains(flags, "-overlay") {
				t.Errorf("an agent is built with %s", flags)
			}
		}
	}
	if agents < 4 {
		t.Errorf("found %d builds of the agent in:\n%s", agents, out)
	}
}

func TestAStaleReplayerIsNotUsed(t *testing.T) {
	dir := t.TempDir()
	heartbeat, path := filepath.Join(dir, "heartbeat"), filepath.Join(dir, simulator.ReplayerName)
	if found, err := simulator.FindReplayer(t.Context(), heartbeat, "v2"); found != "" || err != nil {
		t.Errorf("without one: %q, %v", found, err)
	}
	if err := os.WriteFile(path, []byte("#!/bin/sh\necho v1\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	if found, err := simulator.FindReplayer(t.Context(), heartbeat, "v1"); found != path || err != nil {
		t.Errorf("the same version: %q, %v", found, err)
	}
	if found, err := simulator.FindReplayer(t.Context(), heartbeat, "v2"); found != "" || err == nil {
		t.Errorf("another version: %q, %v", found, err)
	}
}
