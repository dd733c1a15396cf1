package membership

import (
	"testing"
	"time"
)

// Rule 6: the silence counts from the suspect's last packet. A peer dates that packet from the time at which it learned
// of the accusation itself, so a node that learned of it later must not wait longer for that.
func TestSilenceCountsFromTheLastPacketAtAnyNode(t *testing.T) {
	const silence, before = 6 * time.Second, 500 * time.Millisecond
	for age, want := range map[time.Duration]time.Duration{
		0:           silence - before,
		time.Second: silence - before - time.Second,
	} {
		core := newCore(t, Config{Self: "n0", Verdicts: &Verdicts{Silence: silence, ProbeInterval: time.Second}})
		now := joinAll(core, 12, epoch).Add(time.Minute)
		core.Step(now, Accused{Subject: "n7", Incarnation: 1, Accuser: "n4", Source: SourceInbound})
		core.Step(now, Testified{Findings{Subject: "n7", Incarnation: 1, Age: age, Before: before}})
		if got, _ := core.Case("n7"); got.Patience != want {
			t.Errorf("the peer knew %v earlier: the timeout is %v, want %v", age, got.Patience, want)
		}
	}
}
