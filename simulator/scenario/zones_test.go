package scenario

import (
	"slices"
	"strings"
	"testing"
	"time"
)

const zoned = `version: 1
name: zoned
cluster: {nodes: 7, services: {web: north}}
network: {latency: 1ms}
timeline: [{at: 1s, for: 1s, pause: {nodes: [North, n7]}}]
zones:
  north: {nodes: n1..n2, latency: 10ms}
  south: {nodes: [n3, n4], latency: 40ms, loss: 1%}
`

func TestZones(t *testing.T) {
	s, err := Parse("zoned.yaml", []byte(zoned), Options{})
	if err != nil {
		t.Fatal(err)
	}
	plan, err := s.Resolve(1)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(plan.Faults[0].Nodes, []int{0, 1, 6}) || !slices.Equal(plan.Services["web"], []int{0, 1}) {
		t.Errorf("paused %v, services %v", plan.Faults[0].Nodes, plan.Services)
	}
	for pair, want := range map[[2]int]Link{
		{0, 1}: {Delay: time.Millisecond}, {5, 6}: {Delay: time.Millisecond}, {5, 0}: {Delay: 11 * time.Millisecond},
		{0, 2}: {Delay: 41 * time.Millisecond, Loss: 0.01}, {2, 0}: {Delay: 41 * time.Millisecond, Loss: 0.01},
	} {
		if got := NewTruth(plan).Link(pair[0], pair[1], TCP); got != want {
			t.Errorf("link %v is %v, want %v", pair, got, want)
		}
	}
}

func TestZoneErrors(t *testing.T) {
	for _, tc := range [][3]string{
		{"[North, n7]", "east", "the zones are north, south"},
		{"[North, n7]", "[north, n1]", "n1 is listed twice"},
		{"[n3, n4]", "[n2, n4]", "n2 is in the zone north as well"},
		{"[n3, n4]", "99", "needs 99 nodes"},
		{"[n3, n4]", "n8", "n8 does not exist"},
		{"south:", "all:", "not a valid zone name"},
		{"south:", "n3:", "not a valid zone name"},
		{"loss: 1%", "loss: 50%", "must be below 50%"},
		{"loss: 1%", "jitter: 1s", "must not exceed"},
	} {
		_, err := Parse("zoned.yaml", []byte(strings.Replace(zoned, tc[0], tc[1], 1)), Options{})
		if err == nil || !strings.Contains(err.Error(), tc[2]) {
			t.Errorf("%s: got %v, want %q", tc[1], err, tc[2])
		}
	}
}
