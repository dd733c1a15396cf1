package gossip_test

import (
	"path/filepath"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/election/lead"
)

// A Lead counts by the clock that its node was given, so a lease passes in virtual time; and whoever has lost one, or given it back, can want it again at once.
func TestLeadInVirtualTime(t *testing.T) {
	voter := filepath.Join(t.TempDir(), "voter")
	onMachines(t, func(t *testing.T, m *machines) {
		ctx := t.Context()
		take := func(node int) *gossip.Lead {
			l, err := m.nodes[node].Campaign(ctx, "db", gossip.CampaignOptions{Grace: time.Nanosecond})
			if err != nil {
				t.Fatal(err)
			}
			return l
		}
		if err := m.nodes[0].OpenVoter(voter); err != nil {
			t.Fatal(err)
		}
		if err := m.nodes[0].Leading().Arrange(ctx, lead.Reconfiguration{Names: []string{"n1"}, New: true}); err != nil {
			t.Fatal(err)
		}
		first := take(1)
		m.isolate(1)
		cut := time.Now()
		again := make(chan *gossip.Lead)
		go func() {
			<-first.Context().Done()
			again <- take(1)
		}()
		second := take(2)
		if passed := time.Since(cut); first.Context().Err() == nil || passed < 5*time.Second || passed > 11*time.Second {
			t.Errorf("n3 has the lead %v after n2 was cut off (which has lost it: %v), want a lease at most", passed, first.Context().Err())
		}
		m.net.Heal()
		time.Sleep(10 * time.Second)
		if err := second.Release(ctx); err != nil {
			t.Fatal(err)
		}
		if third := <-again; third.Term() <= second.Term() || second.Term() <= first.Term() {
			t.Errorf("the terms are %d, %d and %d", first.Term(), second.Term(), third.Term())
		} else if err := third.Release(ctx); err != nil {
			t.Fatal(err)
		}
		take(1)
	})
}
