package live

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/engine"
	"heartbeat/simulator/scenario"
)

func TestUnplannedPauses(t *testing.T) {
	const text = "version: 1\nname: test\ncluster: {nodes: 3}\nduration: 60s\ntimeline: [{at: 10s, for: 5s, pause: n2}]"
	sc, err := scenario.Parse("test.yaml", []byte(text), scenario.Options{})
	if err != nil {
		t.Fatal(err)
	}
	plan, err := sc.Resolve(1)
	if err != nil {
		t.Fatal(err)
	}
	pause := func(node int, at, length float64) []engine.Pause {
		return []engine.Pause{{Node: node, At: time.Duration(at * 1e9), For: time.Duration(length * 1e9)}}
	}
	for name, tt := range map[string]struct{ reported, want []engine.Pause }{
		"planned":             {pause(1, 9, 6.2), nil},
		"longer than planned": {pause(1, 10, 9), pause(1, 10, 9)},
		"another node":        {pause(2, 10, 5), pause(2, 10, 5)},
		"another time":        {pause(1, 30, 1.2), pause(1, 30, 1.2)},
		"in the warm-up":      {pause(0, -4, 3), nil},
		"across time 0":       {pause(0, -4, 9), pause(0, -4, 9)},
		"heard by the others": {slices.Concat(pause(0, 20.001, 9), pause(0, 20, 9)), pause(0, 20, 9)},
	} {
		h := History{Plan: plan}
		zero, l := time.Now(), &life{node: &node{}, action: firstLife}
		for _, p := range tt.reported {
			l.links = append(l.links, httpapi.Event{Kind: httpapi.EventPause, Node: plan.Nodes[p.Node], Fields: map[string]string{
				"began": zero.Add(p.At).Format(time.RFC3339Nano), "duration_ms": strconv.FormatInt(p.For.Milliseconds(), 10),
			}})
		}
		l.history(&h, zero, nil)
		if got := unplanned(h.Pauses, plan); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}
