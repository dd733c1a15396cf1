//go:build system

package simulator

import (
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

func TestLoadStaysBounded(t *testing.T) {
	testtier.System(t)
	for _, run := range []string{
		"overload seeds=1-2",
		"overload seeds=1 detector=replacement",
		"capacity seeds=1 cpu=0.6%",
		"capacity seeds=1 uplink=400kbit", // memberlist alone does not recover
		"third-dies seeds=1", "third-splits seeds=1",
		"zone-dies", "zones-apart", "zone-pauses", "bad-cable", "all-slow", "all-slow-median",
		"one-slow", "zone-among-slow", "split-beside-a-cut",
	} {
		t.Run(run, func(t *testing.T) {
			words := strings.Fields(run)
			e, err := Load("../scripts/scenarios/"+words[0]+".yaml", words[1:])
			if err != nil {
				t.Fatal(err)
			}
			holds(t, e)
		})
	}
}
