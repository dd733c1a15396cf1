package report

import (
	"strings"
	"testing"

	"heartbeat/simulator/oracle/result"
)

func TestLoadAttributesFalsePositives(t *testing.T) {
	got := strings.Join(faultLoadWarnings([]result.FaultPoint{
		{Fault: "split", Nodes: 10},
		{Fault: "split", Nodes: 30, Memberlist: result.FaultLoad{FalsePositives: 1}},
	}), " ")
	if got != "split, 30 nodes: 0 false positives; memberlist had 1." {
		t.Error(got)
	}
}
