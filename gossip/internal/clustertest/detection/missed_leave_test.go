package detection

import (
	"fmt"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// cutOff is a transport that sends and hears nothing while it is mute.
type cutOff struct {
	*mutable
	packets chan *memberlist.Packet
}

func newCutOff(inner memberlist.NodeAwareTransport) *cutOff {
	c := &cutOff{mutable: newMutable(inner), packets: make(chan *memberlist.Packet)}
	go func() {
		for {
			select {
			case p := <-inner.PacketCh():
				if c.mute.Load() {
					continue
				}
				select {
				case c.packets <- p:
				case <-c.stop:
					return
				}
			case <-c.stop:
				return
			}
		}
	}()
	return c
}

func (c *cutOff) PacketCh() <-chan *memberlist.Packet { return c.packets }

// A node that hears nothing while a member leaves accuses it afterwards, and is told. Nothing but the answers to accusations could tell
// it here: no states are exchanged.
func TestWhoMissedAGoodbyeIsToldOfIt(t *testing.T) {
	for _, detector := range gossip.Detectors() {
		harness.RunVirtual(t, detector, func(t *testing.T) {
			net := newCutOff(harness.NetworkOf(t).NewEndpoint())
			var nodes []*gossip.Node
			var seeds []string // all of them, for gossip alone may miss one
			for i := range 4 {
				c := harness.Quick(fmt.Sprint("n", i+1))
				c.Detector, c.SyncDigest, c.SyncInterval, c.HealInterval = detector, false, 0, 0
				c.SuspicionMult = 30 // six seconds, as on a real network
				if i == 3 {
					c.Transport = net
				}
				n := harness.Start(t, c)
				if i > 0 {
					if _, err := n.Join(t.Context(), seeds); err != nil {
						t.Fatal(err)
					}
				}
				nodes, seeds = append(nodes, n), append(seeds, n.Self().Addr.String())
			}
			for _, n := range nodes {
				harness.Eventually(t, func() error { return harness.WantCounts(n, len(nodes), 0, 0) })
			}
			late := nodes[3]
			w := late.Watch(0)
			net.mute.Store(true)
			if err := nodes[2].Leave(t.Context()); err != nil {
				t.Fatal(err)
			}
			nodes[2].Close()
			for _, n := range nodes[:2] {
				harness.Eventually(t, func() error { return harness.WantState(n, "n3", membership.Left) })
			}
			if err := harness.WantState(late, "n3", membership.Left); err == nil {
				t.Fatal("n4 has heard the goodbye")
			}
			net.mute.Store(false)
			for {
				ev, err := w.Next(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				if ev.Change.Member.Name != "n3" {
					continue
				}
				if ev.Change.Kind == membership.ChangeLeft {
					break
				}
				if ev.Change.Kind != membership.ChangeSuspected {
					t.Fatalf("n4 holds n3 %v: %s", ev.Change.Kind, ev.Change.Reason)
				}
			}
		})
	}
}

// However many accusations arrive, a node answers a few.
func TestRemindersAreFew(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 2, func(c *gossip.Config) { c.ProbeInterval = time.Second })
		for i := range 2 * budget.Burst {
			name := fmt.Sprint("s", i)
			harness.Arrive(t, nodes[0], harness.AliveAt(t, name, 1), deadAt(t, name, name, 1))
			harness.Eventually(t, func() error { return harness.WantState(nodes[0], name, membership.Left) })
		}
		before := nodes[0].Stats().DirectPackets
		began := time.Now()
		for i := range 2 * budget.Burst {
			time.Sleep(3 * time.Millisecond) // reminders that are due together share a packet
			accusation := harness.AccusationBody{Incarnation: 1, Node: fmt.Sprint("s", i), From: "n2"}
			harness.Arrive(t, nodes[0], harness.EngineMessage(t, wire.Suspect, accusation))
		}
		most := uint64(budget.Burst + budget.Rate*time.Since(began).Seconds() + 1)
		harness.Eventually(t, func() error {
			if sent := nodes[0].Stats().DirectPackets - before; sent < budget.Burst {
				return fmt.Errorf("%d were sent", sent)
			}
			return nil
		})
		if sent := nodes[0].Stats().DirectPackets - before; sent > most {
			t.Errorf("%d reminders were sent, at most %d are allowed", sent, most)
		}
	})
}
