package detection

import (
	"fmt"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/internal/swim"
	"heartbeat/gossip/transport/transporttest"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// A node that goes on at another address is nobody's failure, whoever decides about failures, and stays a member like others: it takes tags, and is
// missed when it ends there.
func TestANodeMoves(t *testing.T) {
	transporttest.NeedLoopbacks(t)
	for _, detector := range gossip.Detectors() {
		t.Run(detector, func(t *testing.T) {
			nodes := harness.Cluster(t, 4, func(c *gossip.Config) { // not bound to the one address
				c.Detector, c.Bind, c.Advertise = detector, "0.0.0.0", "127.0.0.1"
				c.Insecure = true
			})
			mover := nodes[3]
			for _, host := range []string{"127.0.0.8", "127.0.0.9"} {
				to := netip.AddrPortFrom(netip.MustParseAddr(host), harness.Detector(mover).Address().Port())
				if err := harness.Detector(mover).Move(to); err != nil {
					t.Fatal(err)
				}
				if _, err := mover.UpdateTags(t.Context(), map[string]string{"at": host}, nil); err != nil {
					t.Error(err)
				}
				for _, n := range nodes {
					harness.Eventually(t, func() error {
						if m, _ := n.View().Member("n4"); m.State != membership.Alive || m.Addr != to || m.Tags["at"] != host {
							return fmt.Errorf("%s sees %+v, want it at %v", harness.Name(n), m, to)
						}
						return harness.WantCounts(n, 4, 0, 0)
					})
				}
			}
			if mover.Info().Advertise != harness.Detector(mover).Address().String() {
				t.Errorf("it says that it is at %s", mover.Info().Advertise)
			}
			for _, n := range nodes {
				if c, failed := lastChange(n, membership.ChangeFailed, "n4"); failed {
					t.Errorf("%s: n4 failed: %s", harness.Name(n), c.Reason)
				}
			}
			if err := mover.Close(); err != nil {
				t.Fatal(err)
			}
			harness.Eventually(t, func() error { return harness.WantCounts(nodes[0], 3, 1, 0) })
		})
	}
}

// What a node says at its new address counts for those who have heard that it left the old one, though nobody tells it of that.
func TestAMovedNodeIsAliveAfterItsFarewell(t *testing.T) {
	transporttest.NeedLoopbacks(t)
	c := harness.Slow("n1")
	c.Bind, c.Advertise = "0.0.0.0", harness.Host
	c.Insecure = true
	n := harness.Start(t, c)
	harness.Arrive(t, n, harness.AliveAt(t, "mute", 1))
	harness.Eventually(t, func() error { return harness.WantCounts(n, 2, 0, 0) })
	farewell := harness.Parts(n).Table.Incarnation("n1") + swim.Untold
	if err := harness.Detector(n).Move(netip.AddrPortFrom(netip.MustParseAddr("127.0.0.8"), harness.Detector(n).Address().Port())); err != nil {
		t.Fatal(err)
	}
	harness.Eventually(t, func() error {
		if said := harness.Parts(n).Table.Incarnation("n1"); said <= farewell {
			return fmt.Errorf("it is alive at incarnation %d, and left at %d", said, farewell)
		}
		return nil
	})
}

// aliveElsewhere returns the first alive message of n's process, with another address.
func aliveElsewhere(t *testing.T, n *gossip.Node, addr netip.AddrPort) []byte {
	return harness.EngineMessage(t, wire.Alive, harness.AliveBody{
		Incarnation: 1, Node: harness.Name(n), Addr: addr.Addr().AsSlice(), Port: addr.Port(),
		Meta: harness.Delegate(n).NodeMeta(memberlist.MetaMaxSize), Vsn: []uint8{1, 5, 2, 0, 0, 0},
	})
}

func TestMissedMoveWhileTheOldAddressAnswers(t *testing.T) {
	transporttest.NeedLoopbacks(t)
	var nodes []*gossip.Node
	for _, name := range []string{"n1", "n2"} {
		c := harness.Slow(name)
		c.Bind, c.Advertise = "0.0.0.0", "127.0.0.1"
		c.Insecure = true
		c.GossipInterval, c.SyncInterval = 20*time.Millisecond, 200*time.Millisecond
		nodes = append(nodes, harness.Start(t, c))
	}
	observer, mover := nodes[0], nodes[1]
	from := harness.Detector(mover).Address()
	to := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.8"), from.Port())
	if err := harness.Detector(mover).Move(to); err != nil { // it knows no member to tell
		t.Fatal(err)
	}
	harness.Arrive(t, observer, aliveElsewhere(t, mover, from))
	harness.Eventually(t, func() error {
		if m, _ := observer.View().Member("n2"); m.State != membership.Alive || m.Addr != to {
			return fmt.Errorf("n1 sees %+v, want it at %v", m, to)
		}
		return nil
	})
	if c, failed := lastChange(observer, membership.ChangeFailed, "n2"); failed {
		t.Errorf("n2 failed: %s", c.Reason)
	}
}

func TestGossipAboutAnOldAddressMovesNobody(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 3, nil)
		for _, old := range []netip.AddrPort{harness.Detector(nodes[2]).Address(), netip.MustParseAddrPort("10.0.0.9:7946")} {
			harness.Arrive(t, nodes[0], aliveElsewhere(t, nodes[1], old))
			time.Sleep(20 * time.Second)
			if _, left := lastChange(nodes[0], membership.ChangeLeft, "n2"); left {
				t.Fatalf("n2 left after gossip that it is at %v", old)
			}
		}
	})
}

// early lets the engine take a packet before it makes this node's own entry.
type early struct {
	harness.NodeDelegate
	alive memberlist.AliveDelegate
	send  func()
	once  *sync.Once
	seen  chan struct{}
}

func (e early) NodeMeta(limit int) []byte {
	e.once.Do(func() {
		e.send()
		<-e.seen
	})
	return e.NodeDelegate.NodeMeta(limit)
}

func (e early) NotifyAlive(m *memberlist.Node) error {
	err := e.alive.NotifyAlive(m) // under the engine's lock, so what follows from it comes before anything else
	select {
	case e.seen <- struct{}{}:
	default:
	}
	return err
}

// While a node starts again, the others may still tell of its earlier life. It is who it is all the same, and can move.
func TestNewsOfAnEarlierLifeAtTheStart(t *testing.T) {
	transporttest.NeedLoopbacks(t)
	other := harness.Start(t, harness.Quick("n1"))
	c := harness.Quick("n2")
	c.Bind, c.Advertise, c.Tags = "0.0.0.0", "127.0.0.1", map[string]string{"life": "second"}
	c.Insecure = true
	c.Engine = func(mc *memberlist.Config) {
		d := mc.Delegate.(harness.NodeDelegate)
		e := early{NodeDelegate: d, alive: mc.Alive, once: new(sync.Once), seen: make(chan struct{}, 1), send: func() {
			harness.Arrive(t, harness.NodeOf(d), harness.AliveAt(t, "n2", 7))
		}}
		mc.Delegate, mc.Alive = e, e
	}
	n := harness.Start(t, c)
	if _, err := n.Join(t.Context(), harness.SeedOf(other)); err != nil {
		t.Fatal(err)
	}
	want := func(addr netip.AddrPort) {
		t.Helper()
		harness.Eventually(t, func() error {
			if m, _ := other.View().Member("n2"); m.State != membership.Alive || m.Addr != addr || m.Tags["life"] != "second" {
				return fmt.Errorf("n1 sees %+v, want it at %v", m, addr)
			}
			return nil
		})
	}
	want(harness.Detector(n).Address())
	to := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.8"), harness.Detector(n).Address().Port())
	if err := harness.Detector(n).Move(to); err != nil {
		t.Fatal(err)
	}
	want(to)
	for _, kind := range []membership.ChangeKind{membership.ChangeConflict, membership.ChangeFailed} {
		if c, seen := lastChange(other, kind, "n2"); seen {
			t.Errorf("n1 says of n2: %s", c.Reason)
		}
	}
}

// conflictTeller says what the engine has told of a conflict.
type conflictTeller struct {
	memberlist.ConflictDelegate
	conflicts chan uint16 // the other one's port
}

func (c conflictTeller) NotifyConflict(existing, other *memberlist.Node) {
	c.ConflictDelegate.NotifyConflict(existing, other)
	c.conflicts <- other.Port
}

// Who hears of a node's new address before it hears that it has left the old one takes nobody for a second node of that name.
func TestAMovingNodeIsNoConflict(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		conflicts := make(chan uint16, 1)
		c := harness.Slow("n1")
		c.Engine = func(mc *memberlist.Config) { mc.Conflict = conflictTeller{mc.Conflict, conflicts} }
		n := harness.Start(t, c)
		claim := func(incarnation, life uint32) (port uint16) {
			t.Helper()
			port = uint16(1000 + incarnation) // no host is there to refuse gossip
			meta, err := wire.EncodeMeta(nil, life)
			if err != nil {
				t.Fatal(err)
			}
			harness.Arrive(t, n, harness.EngineMessage(t, wire.Alive, harness.AliveBody{
				Incarnation: incarnation, Node: "n2", Addr: []byte{127, 0, 0, 1}, Port: port, Meta: meta, Vsn: []uint8{1, 5, 2, 0, 0, 0},
			}))
			return port
		}
		claim(1, 5)
		harness.Eventually(t, func() error { return harness.WantCounts(n, 2, 0, 0) })
		for _, other := range []struct {
			incarnation, life uint32
			conflict          bool
		}{{2, 5, false}, {3, 6, true}} {
			claimed := claim(other.incarnation, other.life)
			if port := <-conflicts; port != claimed {
				t.Fatalf("the engine tells of port %d", port)
			}
			if c, seen := lastChange(n, membership.ChangeConflict, "n2"); seen != other.conflict {
				t.Errorf("life %d at port %d: a conflict is told: %v (%s)", other.life, claimed, seen, c.Reason)
			}
		}
	})
}

func TestWorkingAddressCostsOneConnection(t *testing.T) {
	n := harness.Cluster(t, 4, func(c *gossip.Config) { c.ProbeInterval, c.ProbeTimeout = 10*time.Second, 5*time.Second })[3]
	const tests = 20
	before := harness.Sockets(n).Stats().StreamsIn
	for range tests {
		harness.Detector(n).TestAddress()
	}
	if got := harness.Sockets(n).Stats().StreamsIn - before; got < tests || got >= 2*tests { // the ring and exchanges add a few
		t.Errorf("%d connections for %d tests", got, tests)
	}
}
