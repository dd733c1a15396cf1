package simulator

import (
	"cmp"
	"flag"
	"path/filepath"
	"strings"
	"testing"

	"heartbeat/simulator/result"
	"heartbeat/simulator/scenario"
	"heartbeat/simulator/testtier"
)

var builtinSeeds = flag.String("builtin-seeds", "", "the seeds with which every built-in scenario is run")

// percentileSeeds gives more runs to scenarios that bound a 99th percentile. Two runs yield fewer than 100 samples, so
// that percentile would be the maximum, and one update that gossip leaves to anti-entropy would fail the test.
var percentileSeeds = map[string]string{"unwell": "1-13"}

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
			if e.Scenario.Name != b.Name || len(e.Scenario.Expect) == 0 || b.Teaches == "" {
				t.Errorf("the name is %q, with %d expectations; it teaches %q", e.Scenario.Name, len(e.Scenario.Expect), b.Teaches)
			}
			holds(t, e)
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
	e, err := Load("testdata/clients/frozen.yaml", nil)
	if err != nil {
		t.Fatal(err)
	}
	holds(t, e)
}

// holds runs the experiment, reports the expectations that are not met, and returns what came of it.
func holds(t *testing.T, e *Experiment) *result.Result {
	t.Helper()
	res, err := Run(t.Context(), e, Options{Child: child(t)})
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
