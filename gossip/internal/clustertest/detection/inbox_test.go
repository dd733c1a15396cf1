package detection

import (
	"testing"

	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/internal/swim"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Anybody who can send a packet can send orders to force a member out, faster than they are carried out. What finds no
// room is counted, and is carried out when it comes again.
func TestOrdersFromTheNetworkAreBounded(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		n := harness.Start(t, credulous("n1"))
		harness.Arrive(t, n, harness.AliveAt(t, "s", 1))
		harness.Eventually(t, func() error { return harness.WantState(n, "s", membership.Alive) })
		harness.Arrive(t, n, deadAt(t, "s", "n2", 1))
		harness.Eventually(t, func() error { return harness.WantState(n, "s", membership.Failed) })
		order := func(subject string, id uint64) {
			t.Helper()
			buf, err := wire.Encode(&wire.ForcedOut{Subject: subject, By: "n2", ID: id})
			if err != nil {
				t.Fatal(err)
			}
			harness.Delegate(n).NotifyMsg(buf)
		}
		harness.Parts(n).Lock.Lock() // nothing is carried out
		for id := range uint64(swim.MaxOffered + 100) {
			order("stranger", id+1)
		}
		order("s", 1<<40)
		harness.Parts(n).Lock.Unlock()
		dropped := n.Stats().DroppedInputs
		if dropped < 50 {
			t.Errorf("%d of %d orders were dropped", dropped, swim.MaxOffered+101)
		}
		harness.Detector(n).Drain()
		if err := harness.WantState(n, "s", membership.Failed); err != nil {
			t.Errorf("an order that found no room: %v", err)
		}
		order("s", 1<<40)
		harness.Detector(n).Drain()
		if err := harness.WantState(n, "s", membership.Left); err != nil {
			t.Errorf("the order's next copy: %v", err)
		}
	})
}
