package cli

import (
	"testing"
	"time"

	"heartbeat/simulator/inject/containerfault"
	"heartbeat/simulator/inject/kernelfault"
)

func TestPartitionEffectIsWhatPacketsMeet(t *testing.T) {
	type effect = kernelfault.Effect
	for want, r := range map[string]containerfault.Request{
		"cut":                             {Effect: effect{Cut: true, Delay: time.Second}},
		"reject":                          {Effect: effect{Reject: true, Delay: time.Second}},
		"delay 1s each way":               {Effect: effect{Delay: time.Second}, Groups: [][]string{{"db"}, {"@host"}}},
		"delay 1s":                        {Effect: effect{Delay: time.Second}, OneWay: true},
		"duplicate 5% of UDP each way":    {Effect: effect{Duplicate: 0.05}},
		"loss 5% each way (udp, port 53)": {Effect: effect{Loss: 0.05}, Only: kernelfault.UDP, Ports: []uint16{53}},
	} {
		if got := partitionEffect(&containerfault.Partition{Request: r}); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestCountsText(t *testing.T) {
	type effect = kernelfault.Effect
	cut := effect{Cut: true}
	for want, c := range map[string]struct {
		effect  effect
		db, app *uint64
		atLeast bool
	}{
		"dropped 41 packets to db, and 3 to app":                   {cut, new(uint64(41)), new(uint64(3)), false},
		"dropped at least 1 packet to db, and 0 to app":            {cut, new(uint64(1)), new(uint64(0)), true},
		"dropped an unknown number of packets to db, and 0 to app": {cut, nil, new(uint64(0)), false},
		"dropped 0 packets to db, and an unknown number to app":    {cut, new(uint64(0)), nil, false},
		"the number of packets is unknown":                         {cut, nil, nil, false},
		"no packet met the fault":                                  {cut, new(uint64(0)), new(uint64(0)), false},
		"rejected 2 packets to db, and 0 to app":                   {effect{Reset: true}, new(uint64(2)), new(uint64(0)), false},
		"delayed 2 packets to db, and 0 to app":                    {effect{Delay: 1}, new(uint64(2)), new(uint64(0)), false},
		"matched 2 packets to db, and 0 to app":                    {effect{Delay: 1, Loss: 0.1}, new(uint64(2)), new(uint64(0)), false},
		"matched 2 packets from db, and 0 from app":                {effect{Duplicate: 0.1}, new(uint64(2)), new(uint64(0)), false},
	} {
		counts := []containerfault.Count{
			{Group: []string{"db"}, Packets: c.db, AtLeast: c.atLeast}, {Group: []string{"app"}, Packets: c.app},
		}
		if got := countsText(containerfault.Request{Effect: c.effect}, counts); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
