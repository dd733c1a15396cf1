package gossip

import (
	"fmt"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/internal/base/budget"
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
	for _, detector := range Detectors() {
		runVirtual(t, detector, func(t *testing.T) {
			net := newCutOff(networkOf(t).newEndpoint())
			var nodes []*Node
			var seeds []string // all of them, for gossip alone may miss one
			for i := range 4 {
				c := quick(fmt.Sprint("n", i+1))
				c.Detector, c.SyncDigest, c.SyncInterval, c.HealInterval = detector, false, 0, 0
				c.SuspicionMult = 30 // six seconds, as on a real network
				if i == 3 {
					c.Transport = net
				}
				n := start(t, c)
				if i > 0 {
					if _, err := n.Join(t.Context(), seeds); err != nil {
						t.Fatal(err)
					}
				}
				nodes, seeds = append(nodes, n), append(seeds, n.Self().Addr.String())
			}
			for _, n := range nodes {
				eventually(t, func() error { return wantCounts(n, len(nodes), 0, 0) })
			}
			late := nodes[3]
			w := late.Watch(0)
			net.mute.Store(true)
			if err := nodes[2].Leave(t.Context()); err != nil {
				t.Fatal(err)
			}
			nodes[2].Close()
			for _, n := range nodes[:2] {
				eventually(t, func() error { return wantState(n, "n3", membership.Left) })
			}
			if err := wantState(late, "n3", membership.Left); err == nil {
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
	inVirtualTime(t, func(t *testing.T) {
		nodes := cluster(t, 2, func(c *Config) { c.ProbeInterval = time.Second })
		for i := range 2 * budget.Burst {
			name := fmt.Sprint("s", i)
			arrive(t, nodes[0], aliveAt(t, name, 1), deadAt(t, name, name, 1))
			eventually(t, func() error { return wantState(nodes[0], name, membership.Left) })
		}
		before := nodes[0].Stats().DirectPackets
		began := time.Now()
		for i := range 2 * budget.Burst {
			time.Sleep(3 * time.Millisecond) // reminders that are due together share a packet
			arrive(t, nodes[0], engineMessage(t, wire.Suspect, accusationBody{1, fmt.Sprint("s", i), "n2"}))
		}
		most := uint64(budget.Burst + budget.Rate*time.Since(began).Seconds() + 1)
		eventually(t, func() error {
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
