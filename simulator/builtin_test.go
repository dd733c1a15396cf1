package simulator

import (
	"cmp"
	"flag"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/scenario"
	"heartbeat/simulator/testtier"
)

var builtinSeeds = flag.String("builtin-seeds", "", "the seeds with which every built-in scenario is run")

// percentileSeeds gives more runs to scenarios that bound a 99th percentile. Two runs yield fewer than 100 samples, so
// that percentile would be the maximum, and one update that gossip leaves to anti-entropy would fail the test.
var percentileSeeds = map[string]string{"unwell": "1-13"}

// demonstration is the built-in scenario that expects nothing. simulate_screen.txtar checks what it shows.
const demonstration = "false-positive"

// TestBuiltinScenariosHold runs every built-in scenario as it is. What they
// expect was measured over many more seeds: see docs/reference/scenario.md.
func TestBuiltinScenariosHold(t *testing.T) {
	testtier.System(t)
	for _, b := range scenario.Builtins() {
		t.Run(b.Name, func(t *testing.T) {
			e, err := Load(b.Name, []string{"seeds=" + cmp.Or(*builtinSeeds, percentileSeeds[b.Name], "1-2")})
			if err != nil {
				t.Fatal(err)
			}
			if e.Scenario.Name != b.Name || (len(e.Scenario.Expect) == 0) != (b.Name == demonstration) || b.Teaches == "" {
				t.Errorf("the name is %q, with %d expectations; it teaches %q", e.Scenario.Name, len(e.Scenario.Expect), b.Teaches)
			}
			holds(t, e)
		})
	}
}

// No real network is perfect. Each scenario must also hold with 1% loss.
func TestBuiltinScenariosHoldWithLoss(t *testing.T) {
	testtier.System(t)
	for _, b := range scenario.Builtins() {
		t.Run(b.Name, func(t *testing.T) {
			e, err := Load(b.Name, []string{"seeds=" + cmp.Or(*builtinSeeds, percentileSeeds[b.Name], "1-2")})
			if err != nil {
				t.Fatal(err)
			}
			if e.Scenario.Network.Loss >= 0.01 {
				return // TestBuiltinScenariosHold has run it
			}
			if e, err = e.With("loss=1%"); err != nil {
				t.Fatal(err)
			}
			holds(t, e)
		})
	}
}

// hasty is memberlist with no safeguard against false positives.
const hasty = "detector=upstream,probe.indirect=0,suspicion.mult=1,suspicion.max_timeout_mult=1,gossip.interval=900ms," +
	"gossip.nodes=1,gossip.retransmit_mult=1"

// badArms has an arm for each built-in scenario with which it must fail. An arm should fail at least nine runs in ten,
// or five can pass by chance. `-v -builtin-seeds 1-100` prints the rates.
var badArms = map[string]string{
	"bridge":             hasty,
	"churn":              "probe.interval=1m",
	"crash":              "probe.interval=1m",
	"flapping-link":      hasty,
	"flapping-node":      "memberlist",
	"frozen-minority":    hasty,
	"halves":             "memberlist",
	"hard-of-hearing":    "verdict.probation=0s",
	"host-freeze":        "probe.interval=400ms,probe.timeout=200ms,verdict.silence=1s",
	"idle":               "probe.interval=200ms,probe.timeout=100ms",
	"late-readers":       "probe.interval=1m",
	"lossy-lan":          "probe.interval=1m",
	"lost-sessions":      "sessions.grace=1m",
	"lost-zone":          "probe.interval=1m",
	"majorities-ring":    hasty,
	"mass-crash":         "probe.interval=1m",
	"minority-isolated":  "memberlist",
	"one-way-deaf":       hasty,
	"one-way-mute":       "detector=upstream,suspicion.mult=64,probe.interval=5s",
	"rolling-restart":    hasty,
	"simultaneous-start": "detector=upstream,gossip.interval=1m,probe.interval=1m,sync.interval=5m",
	"switch-restart":     "probe.interval=400ms,probe.timeout=200ms,verdict.silence=1s",
	"takeover":           "cluster.leads.lease=1m",
	"takeover-cut-off":   "cluster.leads.lease=50s",
	"takeover-frozen":    "cluster.leads.lease=50s",
	"three-faults":       hasty,
	"tolerance":          "verdict.silence=1h",
	"udp-blocked":        "detector=upstream,probe.disable_tcp=true",
	"unwell":             "probe.interval=1m",
	"wan-latency":        "detector=upstream,suspicion.mult=64",
}

// A scenario that holds with any settings tests nothing.
func TestBuiltinScenariosFailWithBadSettings(t *testing.T) {
	testtier.System(t)
	for _, b := range scenario.Builtins() {
		if b.Name == demonstration {
			continue
		}
		t.Run(b.Name, func(t *testing.T) {
			arm, err := ParseArm(badArms[b.Name])
			if err != nil {
				t.Fatalf("add an arm to badArms: %v", err)
			}
			e, err := Load(b.Name, append(arm.Set, "seeds="+cmp.Or(*builtinSeeds, "1-5")))
			if err != nil {
				t.Fatal(err)
			}
			res, err := Run(t.Context(), e, childOptions(t))
			if err != nil {
				t.Fatal(err)
			}
			if res.Summary.BrokenOff > 0 {
				t.Fatal(res.Checks[0].Text)
			}
			failed := 0
			for i := range res.Runs {
				checks := oracle.Evaluate(e.Scenario.Expect, res.Runs[i:i+1])
				if slices.ContainsFunc(checks, func(c oracle.Outcome) bool { return !c.Holds }) {
					failed++
				}
			}
			t.Logf("%d of %d runs fail", failed, len(res.Runs))
			if res.Holds() {
				t.Errorf("it holds with %s", arm.Label)
			}
		})
	}
}

// TestHardScenariosHold runs those in testdata, which go to the edge of what verdicts can bear. Whoever noticed a crash, no observer is
// left behind until memberlist's own timer ends, which takes ten seconds longer.
func TestHardScenariosHold(t *testing.T) {
	testtier.System(t)
	files, err := filepath.Glob("testdata/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("%d scenarios: %v", len(files), err)
	}
	for _, name := range files {
		t.Run(strings.TrimSuffix(filepath.Base(name), ".yaml"), func(t *testing.T) {
			e, err := Load(name, nil)
			if err != nil {
				t.Fatal(err)
			}
			for _, run := range holds(t, e).Runs {
				for _, crash := range run.Crashes {
					if crash.Spread > 7 {
						t.Errorf("seed %d: the last observer noticed the crash of %s %v s after the first", run.Seed, crash.Node, crash.Spread)
					}
				}
			}
		})
	}
}

// TestClientsStay runs a scenario in which members that run are held failed for long: their clients' sessions are not released for that.
func TestClientsStay(t *testing.T) {
	testtier.System(t)
	e, err := Load("testdata/clients/frozen.yaml", nil)
	if err != nil {
		t.Fatal(err)
	}
	holds(t, e)
}

// holds runs the experiment, reports the expectations that are not met, and returns what came of it.
func holds(t *testing.T, e *Experiment) *result.Result {
	t.Helper()
	res, err := Run(t.Context(), e, childOptions(t))
	if err != nil {
		t.Fatal(err)
	}
	for _, check := range res.Checks {
		if !check.Holds {
			t.Errorf("%s: %s", check.Expected, check.Text)
		}
	}
	t.Logf("%v of CPU", res.CPU)
	return res
}
