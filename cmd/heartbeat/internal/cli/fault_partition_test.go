package cli

import (
	"testing"
	"time"

	"heartbeat/simulator/containerfault"
	"heartbeat/simulator/kernelfault"
)

func TestPartitionEffectIsWhatPacketsMeet(t *testing.T) {
	type effect = kernelfault.Effect
	for want, r := range map[string]containerfault.Request{
		"cut":                             {Effect: effect{Cut: true, Delay: time.Second}},
		"reject":                          {Effect: effect{Reject: true, Delay: time.Second}},
		"delay 1s":                        {Effect: effect{Delay: time.Second}, OneWay: true},
		"duplicate 5% of UDP each way":    {Effect: effect{Duplicate: 0.05}},
		"loss 5% each way (udp, port 53)": {Effect: effect{Loss: 0.05}, Only: kernelfault.UDP, Ports: []uint16{53}},
	} {
		if got := partitionEffect(&containerfault.Partition{Request: r}); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
