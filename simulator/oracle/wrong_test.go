package oracle

import (
	"testing"
	"time"

	"heartbeat/membership"
)

func TestWhichVerdictsAreWrong(t *testing.T) {
	for _, tt := range []struct {
		name, step string
		at         time.Duration // of n1's verdict on n4
		wrong      int
	}{
		{"brief pause", "for: 5s, pause: n4", 4 * time.Second, 1},
		{"long pause", "for: 6s, pause: n4", 4 * time.Second, 0},
		{"late after a long pause", "for: 6s, pause: {node: n4, machine: true}", 8 * time.Second, 0},
		{"long pause of the observer", "for: 6s, pause: n1", 8 * time.Second, 1},
		{"long after a long pause", "for: 6s, pause: n4", 50 * time.Second, 1},
		{"slow node", "for: 20s, stall: {nodes: n4, late: 2s}", 8 * time.Second, 1},
		{"brief cut", "for: 5s, partition: {groups: [n4]}", 4 * time.Second, 1},
		{"late after a brief cut", "for: 3s, partition: {groups: [n4]}", 5 * time.Second, 1},
		{"long cut", "for: 6s, partition: {groups: [n4]}", 4 * time.Second, 0},
		{"long bursts", "for: 20s, link: {from: n4, to: all, both: true, loss: 30%, burst: 10s}", 8 * time.Second, 1},
		{"down", "restart: {nodes: n4, down: 3s}", 2 * time.Second, 0},
		{"late after a brief stop", "restart: {nodes: n4, down: 3s}", 5 * time.Second, 1},
		{"late after a long stop", "restart: {nodes: n4, down: 6s}", 8 * time.Second, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p := plan(t, "cluster: {nodes: 4}\nduration: 60s\ntimeline: [{at: 1s, "+tt.step+"}]")
			j, err := New(p, LifeguardTiming(4, time.Second, 8, 4, 6))
			if err != nil {
				t.Fatal(err)
			}
			if err := j.Observe(Observation{At: tt.at, Observer: 0, Subject: 3, Kind: membership.ChangeFailed}); err != nil {
				t.Fatal(err)
			}
			run, err := j.Finish()
			if err != nil {
				t.Fatal(err)
			}
			if run.Verdicts.Wrong != tt.wrong || (run.FirstWrong != nil) != (tt.wrong > 0) {
				t.Errorf("%d wrong verdicts, the first %+v; want %d", run.Verdicts.Wrong, run.FirstWrong, tt.wrong)
			}
		})
	}
}
