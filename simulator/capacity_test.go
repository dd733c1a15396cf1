package simulator

import (
	"path/filepath"
	"strings"
	"testing"

	"heartbeat/simulator/engine/live"
	"heartbeat/simulator/scenario"
	"heartbeat/simulator/testtier"
)

const twoZones = `
version: 1
name: two-zones
cluster: {nodes: 12, join: {converged: true}}
zones: {far: {nodes: n1..n6}}
network: {latency: 1ms}
duration: 20s
`

func TestLimitsApplyToEveryDetector(t *testing.T) {
	testtier.System(t)
	for _, detector := range []string{"verdicts", scenario.Upstream, scenario.Replacement} {
		for limit, scarce := range map[string]bool{
			"cpu=0.01%": true, "uplink=1kbit": true, "zones.far.uplink=1kbit": true, "cpu=10%": false, "uplink=10mbit": false,
		} {
			res, err := Run(t.Context(), parse(t, twoZones, "detector="+detector, limit), Options{T: t})
			if err != nil {
				t.Fatal(err)
			}
			if run := res.Runs[0]; run.BrokenOff != "" || (run.Accusations.Sum() > 0) != scarce {
				t.Errorf("%s with %s: %d accusations %s", detector, limit, run.Accusations.Sum(), run.BrokenOff)
			}
		}
	}
}

func TestCPULimitSlowsAColdStart(t *testing.T) {
	e := parse(t, twoZones, "converged=false", "cpu=0.01%", "cluster.join.timeout=10s")
	res, err := Run(t.Context(), e, Options{T: t})
	if err != nil || res.Runs[0].BrokenOff == "" {
		t.Errorf("the cluster formed almost without CPU: %v", err)
	}
}

func TestCapacityIsRefused(t *testing.T) {
	for _, tc := range []struct{ more, set, want string }{
		{"", "cpu=0.001%", "must be at least 0.01%"},
		{"", "uplink=7bit", "must be at least 1kbit"},
		{"", "zones.far.uplink=7bit", "must be at least 1kbit"},
		{"", "uplink=1mbit zones.far.uplink=2mbit", "has no effect"},
		{"", "zones.near.uplink=1mbit", `no zone "near"`},
		{"", "zones.far.nodes=n1", "only a zone's latency"},
		{"expect: [{final_over_idle: {max: 2}}]", "", "needs an idle period"},
		// Only real engines refuse these.
		{"", "cpu=1%", "only the virtual engine"},
		{"", "uplink=1mbit", "only the virtual engine"},
		{"expect: [{sockets: {max_per_node: 5}}]", "", "not counted on real agents"},
	} {
		e, err := Parse("test.yaml", []byte(twoZones+tc.more), strings.Fields(tc.set)...)
		if err == nil {
			err = live.Check(e.Scenario)
		}
		if err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%+v: %v", tc, err)
		}
	}
}

func TestScenariosInScriptsAreValid(t *testing.T) {
	files, err := filepath.Glob("../scripts/scenarios/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("%d scenarios: %v", len(files), err)
	}
	for _, name := range files {
		if _, err := Load(name, nil); err != nil {
			t.Error(err)
		}
	}
}
