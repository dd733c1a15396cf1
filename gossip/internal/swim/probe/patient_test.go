package probe

import (
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/membership"
)

// A gentle probe is a ping alone, which a member behind a firewall that opens only TCP never answers.
func TestMemberWithoutUDPKeepsTheUsualProbeInARecovery(t *testing.T) {
	for tcp, runs := range map[string]bool{"answers": true, "": false} {
		synctest.Test(t, func(t *testing.T) {
			n := (&network{direct: lost, relayed: lost, tcp: tcp}).start(t, 4)
			n.prober.cfg.Health.NoteSuspects(false, time.Now())
			n.congest()
			time.Sleep(15 * time.Second)
			n.prober.AnsweredByTCP("n2")
			n.prober.Probe(t.Context(), member(2))
			time.Sleep(time.Second)
			if accused := told[membership.Accused](n); accused == runs {
				t.Errorf("the member runs: %v; accused within a probe interval: %v", runs, accused)
			}
		})
	}
}
