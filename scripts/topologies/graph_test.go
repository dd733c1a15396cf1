package main

import "testing"

// There are 21 connected graphs of five vertices and 112 of six (OEIS A001349), each including the complete one.
func TestEveryTopologyIsListedOnce(t *testing.T) {
	oneRelay := 0
	for nodes, want := range map[int]int{5: 20, 6: 111} {
		all := connected(nodes)
		if len(all) != want {
			t.Errorf("%d topologies of %d nodes, want %d", len(all), nodes, want)
		}
		for _, topology := range all {
			if topology.oneRelay() {
				oneRelay++
			}
			if len(topology.expendable()) < 2 {
				t.Errorf("%v: only %v can die without a split", topology, topology.expendable())
			}
		}
	}
	if oneRelay != 73 {
		t.Errorf("one relay suffices in %d topologies, want 73", oneRelay)
	}
}
