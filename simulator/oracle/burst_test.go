package oracle

import (
	"testing"
	"time"

	"heartbeat/simulator/scenario"
)

func TestBurstsAndTheirExpectations(t *testing.T) {
	plan := &scenario.Plan{
		Nodes: []string{"n1", "n2", "n3"}, End: 15 * time.Second,
		Actions: []scenario.Action{{At: 5 * time.Second, Verb: scenario.Kill, Node: 2}},
	}
	var l loads
	send := func(node int, from, to time.Duration, udp, tcp uint64, sockets int) {
		l.add(LoadSample{
			Node: node, From: from * time.Second, To: to * time.Second,
			UDP: Traffic{PacketsOut: udp}, TCP: Traffic{PacketsOut: tcp}, Sockets: sockets,
		})
	}
	for node := range 3 {
		send(node, 0, 5, 10, 0, 1)
	}
	send(0, 5, 6, 30, 20, 7)
	send(1, 5, 6, 10, 0, 2)
	send(0, 10, 15, 60, 0, 1) // n2 is silent, but runs
	run := RunResult{Load: l.result(plan, 35*time.Second), Withdrawals: Withdrawals{Total: 9, Needless: 4}}
	if got := run.Load.BusiestNodeSecond; got != 50 {
		t.Errorf("the busiest node sent %v packets, want 50", float64(got))
	}
	for below := range 2 {
		for _, o := range Evaluate([]scenario.Expectation{
			{BusiestSecond: &scenario.Limit{Max: float64(30 - below)}},
			{FinalOverIdle: &scenario.Limit{Max: float64(3 - below)}},
			{Sockets: &scenario.PerNode{MaxPerNode: 7 - below}},
			{NeedlessWithdrawals: &scenario.Count{Max: 4 - below}},
		}, []RunResult{run}) {
			if o.Holds != (below == 0) {
				t.Errorf("%+v", o)
			}
		}
	}
}
