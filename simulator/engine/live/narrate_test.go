package live

import (
	"strings"
	"testing"
	"time"

	"heartbeat/membership"
	"heartbeat/simulator/scenario"
)

func TestNarration(t *testing.T) {
	var out strings.Builder
	n, zero := narrator{out: &out}, time.Now()
	see := func(second time.Duration, observer int, before, after membership.State) {
		member := membership.Member{Name: "n3", State: after}
		n.observed(observer, membership.Change{At: zero.Add(second * time.Second), Before: before, Member: member})
	}
	see(-1, 0, membership.Alive, membership.Suspect)
	n.acted(zero, scenario.Action{Verb: scenario.Kill, Node: 2})
	see(1, 1, membership.Alive, membership.Suspect)
	see(1, 0, membership.Alive, membership.Suspect)
	see(2, 0, membership.Suspect, membership.Failed)
	n.flush(zero)
	n.acted(zero.Add(3*time.Second), scenario.Action{Verb: scenario.Start, Node: 2})
	see(4, 0, membership.Failed, membership.Alive)
	see(5, 0, membership.Alive, membership.Alive)
	n.flush(zero)
	const want = `   0.0s  fault      kill n3
   1.0s  suspicion  n3 is suspected by n1 n2
   2.0s  verdict    n3 is declared failed by n1
   3.0s  repair     start n3
   4.0s  healing    n3 is alive again for n1
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}
