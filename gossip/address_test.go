package gossip

import (
	"fmt"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/internal/swim"
	"heartbeat/gossip/transport/transporttest"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// A node that goes on at another address is nobody's failure, whoever decides about failures, and stays a member like others: it takes tags, and is
// missed when it ends there.
func TestANodeMoves(t *testing.T) {
	transporttest.NeedLoopbacks(t)
	for _, detector := range Detectors() {
		t.Run(detector, func(t *testing.T) {
			nodes := cluster(t, 4, func(c *Config) { // not bound to the one address
				c.Detector, c.Bind, c.Advertise = detector, "0.0.0.0", "127.0.0.1"
				c.Insecure = true
			})
			mover := nodes[3]
			for _, host := range []string{"127.0.0.8", "127.0.0.9"} {
				to := netip.AddrPortFrom(netip.MustParseAddr(host), mover.detector.Address().Port())
				if err := mover.detector.Move(to); err != nil {
					t.Fatal(err)
				}
				if _, err := mover.UpdateTags(t.Context(), map[string]string{"at": host}, nil); err != nil {
					t.Error(err)
				}
				for _, n := range nodes {
					eventually(t, func() error {
						if m, _ := n.View().Member("n4"); m.State != membership.Alive || m.Addr != to || m.Tags["at"] != host {
							return fmt.Errorf("%s sees %+v, want it at %v", n.cfg.Name, m, to)
						}
						return wantCounts(n, 4, 0, 0)
					})
				}
			}
			if mover.Info().Advertise != mover.detector.Address().String() {
				t.Errorf("it says that it is at %s", mover.Info().Advertise)
			}
			for _, n := range nodes {
				if c, failed := lastChange(n, membership.ChangeFailed, "n4"); failed {
					t.Errorf("%s: n4 failed: %s", n.cfg.Name, c.Reason)
				}
			}
			if err := mover.Close(); err != nil {
				t.Fatal(err)
			}
			eventually(t, func() error { return wantCounts(nodes[0], 3, 1, 0) })
		})
	}
}

// What a node says at its new address counts for those who have heard that it left the old one, though nobody tells it of that.
func TestAMovedNodeIsAliveAfterItsFarewell(t *testing.T) {
	transporttest.NeedLoopbacks(t)
	c := slow("n1")
	c.Bind, c.Advertise = "0.0.0.0", host
	c.Insecure = true
	n := start(t, c)
	arrive(t, n, aliveAt(t, "mute", 1))
	eventually(t, func() error { return wantCounts(n, 2, 0, 0) })
	farewell := n.parts().Table.Incarnation("n1") + swim.Untold
	if err := n.detector.Move(netip.AddrPortFrom(netip.MustParseAddr("127.0.0.8"), n.detector.Address().Port())); err != nil {
		t.Fatal(err)
	}
	eventually(t, func() error {
		if said := n.parts().Table.Incarnation("n1"); said <= farewell {
			return fmt.Errorf("it is alive at incarnation %d, and left at %d", said, farewell)
		}
		return nil
	})
}

// aliveElsewhere returns the first alive message of n's process, with another address.
func aliveElsewhere(t *testing.T, n *Node, addr netip.AddrPort) []byte {
	return engineMessage(t, wire.Alive, aliveBody{
		Incarnation: 1, Node: n.cfg.Name, Addr: addr.Addr().AsSlice(), Port: addr.Port(),
		Meta: delegate{n}.NodeMeta(memberlist.MetaMaxSize), Vsn: []uint8{1, 5, 2, 0, 0, 0},
	})
}

func TestMissedMoveWhileTheOldAddressAnswers(t *testing.T) {
	transporttest.NeedLoopbacks(t)
	var nodes []*Node
	for _, name := range []string{"n1", "n2"} {
		c := slow(name)
		c.Bind, c.Advertise = "0.0.0.0", "127.0.0.1"
		c.Insecure = true
		c.GossipInterval, c.SyncInterval = 20*time.Millisecond, 200*time.Millisecond
		nodes = append(nodes, start(t, c))
	}
	observer, mover := nodes[0], nodes[1]
	from := mover.detector.Address()
	to := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.8"), from.Port())
	if err := mover.detector.Move(to); err != nil { // it knows no member to tell
		t.Fatal(err)
	}
	arrive(t, observer, aliveElsewhere(t, mover, from))
	eventually(t, func() error {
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
	inVirtualTime(t, func(t *testing.T) {
		nodes := cluster(t, 3, nil)
		for _, old := range []netip.AddrPort{nodes[2].detector.Address(), netip.MustParseAddrPort("10.0.0.9:7946")} {
			arrive(t, nodes[0], aliveElsewhere(t, nodes[1], old))
			time.Sleep(20 * time.Second)
			if _, left := lastChange(nodes[0], membership.ChangeLeft, "n2"); left {
				t.Fatalf("n2 left after gossip that it is at %v", old)
			}
		}
	})
}

// early lets the engine take a packet before it makes this node's own entry.
type early struct {
	delegate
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
	return e.delegate.NodeMeta(limit)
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
	other := start(t, quick("n1"))
	c := quick("n2")
	c.Bind, c.Advertise, c.Tags = "0.0.0.0", "127.0.0.1", map[string]string{"life": "second"}
	c.Insecure = true
	c.Engine = func(mc *memberlist.Config) {
		d := mc.Delegate.(delegate)
		e := early{delegate: d, alive: mc.Alive, once: new(sync.Once), seen: make(chan struct{}, 1), send: func() {
			arrive(t, d.n, aliveAt(t, "n2", 7))
		}}
		mc.Delegate, mc.Alive = e, e
	}
	n := start(t, c)
	if _, err := n.Join(t.Context(), seedOf(other)); err != nil {
		t.Fatal(err)
	}
	want := func(addr netip.AddrPort) {
		t.Helper()
		eventually(t, func() error {
			if m, _ := other.View().Member("n2"); m.State != membership.Alive || m.Addr != addr || m.Tags["life"] != "second" {
				return fmt.Errorf("n1 sees %+v, want it at %v", m, addr)
			}
			return nil
		})
	}
	want(n.detector.Address())
	to := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.8"), n.detector.Address().Port())
	if err := n.detector.Move(to); err != nil {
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
	inVirtualTime(t, func(t *testing.T) {
		conflicts := make(chan uint16, 1)
		c := slow("n1")
		c.Engine = func(mc *memberlist.Config) { mc.Conflict = conflictTeller{mc.Conflict, conflicts} }
		n := start(t, c)
		claim := func(incarnation, life uint32) (port uint16) {
			t.Helper()
			port = uint16(1000 + incarnation) // no host is there to refuse gossip
			meta, err := wire.EncodeMeta(nil, life)
			if err != nil {
				t.Fatal(err)
			}
			arrive(t, n, engineMessage(t, wire.Alive, aliveBody{
				Incarnation: incarnation, Node: "n2", Addr: []byte{127, 0, 0, 1}, Port: port, Meta: meta, Vsn: []uint8{1, 5, 2, 0, 0, 0},
			}))
			return port
		}
		claim(1, 5)
		eventually(t, func() error { return wantCounts(n, 2, 0, 0) })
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
	n := cluster(t, 4, func(c *Config) { c.ProbeInterval, c.ProbeTimeout = 10*time.Second, 5*time.Second })[3]
	const tests = 20
	before := n.sockets.Stats().StreamsIn
	for range tests {
		n.detector.TestAddress()
	}
	if got := n.sockets.Stats().StreamsIn - before; got < tests || got >= 2*tests { // the ring and exchanges add a few
		t.Errorf("%d connections for %d tests", got, tests)
	}
}
