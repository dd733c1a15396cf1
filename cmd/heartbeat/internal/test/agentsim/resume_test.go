//go:build linux && (amd64 || arm64)

package agentsim

import "testing"

// No witness testifies about the old addresses, which must not keep their names for the longest suspicion timeout.
// This is no saved plan, because verdictRight takes a late verdict on a member's old process for one on the new one.
func TestResumeAfterAllOthersHaveMoved(t *testing.T) {
	const hosts, limit = 5, 15.0
	p := plan{Seed: 1, Hosts: hosts, Faults: []fault{{Kind: "pause", At: 50, For: 65, Hosts: []int{0}}}}
	for i := 1; i < hosts; i++ {
		p.Faults = append(p.Faults, fault{Kind: "move", At: float64(80 + 4*i), For: 1, Hosts: []int{i}})
	}
	r := play(t, p, false)
	delete(r.Violations, verdictRight)
	if len(r.Violations) > 0 {
		t.Errorf("violations: %v", r.Violations)
	}
	if took := r.Timings[viewsConverge].Slowest * healLimit; took > limit {
		t.Errorf("the new addresses were accepted after %.1f s, want at most %v s", took, limit)
	}
}
