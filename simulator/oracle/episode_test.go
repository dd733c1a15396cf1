package oracle

import (
	"maps"
	"testing"
	"time"

	"heartbeat/membership"
)

// A verdict belongs to the fault that explains it most directly, and among equals to the latest.
func TestVerdictBelongsToOneOfTwoFaults(t *testing.T) {
	const pause, cut = "for: 20s, pause: n1", "for: 20s, partition: {shape: isolate, node: n1}"
	for _, c := range []struct {
		name, first, second string
		step                int
	}{
		{"a kill goes before a later pause", "kill: n1", "for: 20s, pause: n2", 0},
		{"a cut follows a pause", pause, cut, 1},
		{"a pause follows a cut", cut, pause, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			j := judge(t, "cluster: {nodes: 4}\nduration: 60s\ntimeline:\n"+
				"  - {at: 1s, "+c.first+"}\n  - {at: 3s, "+c.second+"}\n", time.Minute)
			verdict := Observation{At: 9 * time.Second, Observer: 1, Subject: 0, Kind: membership.ChangeFailed}
			if err := j.Observe(verdict); err != nil {
				t.Fatal(err)
			}
			result, err := j.Finish()
			if err != nil {
				t.Fatal(err)
			}
			got := map[int]int{}
			for _, f := range result.Faults {
				for _, side := range f.sides() {
					if side.Verdicts > 0 {
						got[f.Step] += side.Verdicts
					}
				}
			}
			if want := (map[int]int{c.step: 1}); !maps.Equal(got, want) {
				t.Errorf("the verdicts by step are %v, want %v", got, want)
			}
		})
	}
}
