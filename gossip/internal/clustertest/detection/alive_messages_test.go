package detection

import (
	"fmt"
	"math"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/internal/swim"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// aliveForms are changes to an alive message of 127.0.0.1:9, and whether the engine of a node that is bound to port 9
// takes it then.
var aliveForms = []struct {
	name  string
	edit  func(*harness.AliveBody)
	taken bool // about somebody who is new
	held  bool // about somebody who is held
}{
	{"as it should be", func(*harness.AliveBody) {}, true, true},
	{"a newer engine", func(a *harness.AliveBody) { a.Vsn = []uint8{1, 6, 5, 0, 0, 0, 7} }, true, true},
	{"the port of the receiver", func(a *harness.AliveBody) { a.Port = 0 }, true, true},
	{"no versions", func(a *harness.AliveBody) { a.Vsn = nil }, false, false},
	{"too few versions", func(a *harness.AliveBody) { a.Vsn = a.Vsn[:5] }, false, false},
	{"lowest protocol 0", func(a *harness.AliveBody) { a.Vsn[0] = 0 }, false, false},
	{"highest protocol 0", func(a *harness.AliveBody) { a.Vsn[1] = 0 }, false, false},
	{"lowest protocol above the highest", func(a *harness.AliveBody) { a.Vsn[0] = 6 }, false, false},
	{"a protocol that nobody speaks", func(a *harness.AliveBody) { a.Vsn[2] = 200 }, false, false},
	{"a delegate protocol", func(a *harness.AliveBody) { a.Vsn[5] = 1 }, false, false},
	{"no address", func(a *harness.AliveBody) { a.Addr = nil }, false, false},
	{"half an address", func(a *harness.AliveBody) { a.Addr = []byte{127, 0} }, false, false},
	{"every address", func(a *harness.AliveBody) { a.Addr = net.IPv4zero }, false, false},
	{"an address that is not allowed", func(a *harness.AliveBody) { a.Addr = []byte{127, 1, 0, 1} }, false, false},
	{"the same address mapped into IPv6", func(a *harness.AliveBody) { a.Addr = net.IPv4(127, 0, 0, 1).To16() }, true, false},
	{"too much meta data", func(a *harness.AliveBody) { a.Meta = make([]byte, wire.MaxMeta+1) }, false, false},
	{"a name that garbles terminals", func(a *harness.AliveBody) { a.Node += "\x1b" }, false, true},
}

func aliveForm(t *testing.T, name string, incarnation uint32, edit func(*harness.AliveBody)) []byte {
	body := harness.AliveBody{Incarnation: incarnation, Node: name, Addr: []byte{127, 0, 0, 1}, Port: 9, Vsn: []uint8{1, 5, 2, 0, 0, 0}}
	edit(&body)
	return harness.EngineMessage(t, wire.Alive, body)
}

// believing is a node that takes members of one network only. It has a transport of its own, so port 9 stays a number,
// and does not hear that nobody listens there.
func believing(t *testing.T) *gossip.Node {
	c := harness.Slow("n1")
	c.AllowedNetworks = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/16"), netip.MustParsePrefix("10.0.0.0/24")}
	tr := harness.NetworkOf(t).Bind("127.0.0.1", 0).Transport()
	c.Transport, c.Port = struct{ memberlist.NodeAwareTransport }{tr}, 9
	return harness.Start(t, c)
}

// What the table says of the engine is so.
func TestEngineTakesAliveForms(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		n := believing(t)
		holds := func(name string) bool {
			return slices.ContainsFunc(harness.Parts(n).Memberlist.Members(), func(m *memberlist.Node) bool { return m.Name == name })
		}
		for i, f := range aliveForms {
			harness.Arrive(t, n, aliveForm(t, fmt.Sprint("s", i), 1, f.edit))
		}
		for i := range 2 { // the engine reads the newest that waits first
			name := fmt.Sprint("last", i)
			harness.Arrive(t, n, harness.AliveAt(t, name, 1))
			harness.Eventually(t, func() error {
				if !holds(name) {
					return fmt.Errorf("the engine does not hold %s", name)
				}
				return nil
			})
		}
		for i, f := range aliveForms {
			harness.Eventually(t, func() error { // both markers may have overtaken it
				if got := holds(fmt.Sprint("s", i)); got != f.taken {
					return fmt.Errorf("%s: the engine takes it: %v, want %v", f.name, got, f.taken)
				}
				return nil
			})
		}
	})
}

// An alive message that the engine refuses tells the tap nothing either: else one forged packet would set a member's
// incarnation so high that no accusation of it counts any more.
func TestRefusedAliveIsNotBelieved(t *testing.T) {
	for _, f := range aliveForms {
		harness.RunVirtual(t, f.name, func(t *testing.T) {
			n := believing(t)
			harness.Arrive(t, n, aliveForm(t, "s", 1, func(*harness.AliveBody) {}))
			harness.Eventually(t, func() error { return harness.WantState(n, "s", membership.Alive) })
			var node string
			forged := aliveForm(t, "s", math.MaxUint32, func(a *harness.AliveBody) { f.edit(a); node = a.Node })
			harness.Arrive(t, n, forged)
			harness.Detector(n).Drain()
			m, _ := n.View().Member("s")
			if believed := m.Incarnation == math.MaxUint32; node == "s" && believed != f.held {
				t.Errorf("it is held at incarnation %d; believed: %v, want %v", m.Incarnation, believed, f.held)
			}
			if !f.held {
				harness.Arrive(t, n, suspectAt(t, "s", "n2", 1))
				harness.Eventually(t, func() error { return harness.WantState(n, "s", membership.Suspect) })
			}
		})
	}
}

// The engine looks at who sent an alive message, too, when not all networks are allowed.
func TestAliveFromANetworkThatIsNotAllowedIsNotBelieved(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		n := believing(t)
		harness.Arrive(t, n, harness.AliveAt(t, "s", 1))
		harness.Eventually(t, func() error { return harness.WantState(n, "s", membership.Alive) })
		for _, tt := range []struct {
			from string
			inc  uint32 // of the alive message
			want uint32 // what the member is held at then
		}{{"127.0.0.7:9", 5, 5}, {"127.1.0.1:9", 6, 5}, {"[::1]:9", 6, 5}, {"[::ffff:127.0.0.7]:9", 6, 6}} {
			buf, err := wire.Wrap(harness.AliveAt(t, "s", tt.inc), harness.ConfigOf(n).Cluster, nil)
			if err != nil {
				t.Fatal(err)
			}
			harness.Parts(n).Tap.Inbound(&memberlist.Packet{Buf: buf, From: net.UDPAddrFromAddrPort(netip.MustParseAddrPort(tt.from)), Timestamp: time.Now()})
			harness.Detector(n).Drain()
			if m, _ := n.View().Member("s"); m.Incarnation != tt.want {
				t.Errorf("after %d from %s it is held at incarnation %d, want %d", tt.inc, tt.from, m.Incarnation, tt.want)
			}
		}
	})
}

// An alive message of incarnation 0 gets a name into the engine's table without
// any event, so room must be kept when the name is let in.
func TestBookBoundsNamesThatNeverJoin(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		c := harness.Slow("n1")
		c.MaxMembers = 8
		n := harness.Start(t, c)
		refused := 0
		for i := range 100 {
			m := &memberlist.Node{Name: fmt.Sprintf("s%d", i), Addr: []byte{127, 0, 0, 1}, Port: 9, PMin: 1, PMax: 5, PCur: 2}
			if harness.Parts(n).Delegate.NotifyAlive(m) != nil {
				refused++
			}
		}
		if want := 100 - (c.MaxMembers - 1); refused != want {
			t.Errorf("%d names were refused, want %d", refused, want)
		}
		if got := n.Stats().IgnoredMembers; got != uint64(refused) {
			t.Errorf("%d names are counted as refused", got)
		}
	})
}

// Forged in one packet, it once made the crash of a member look like a leave to the node that got it.
func TestRefusedAliveDoesNotHideACrash(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 4, nil)
		victim := harness.Detector(nodes[3]).Address()
		harness.Arrive(t, nodes[0], harness.EngineMessage(t, wire.Alive, harness.AliveBody{Incarnation: math.MaxUint32, Node: "n4", Addr: victim.Addr().AsSlice(), Port: victim.Port()}))
		if err := nodes[3].Close(); err != nil {
			t.Fatal(err)
		}
		for _, n := range nodes[:3] {
			harness.Eventually(t, func() error {
				if m, _ := n.View().Member("n4"); m.State == membership.Alive || m.State == membership.Suspect {
					return fmt.Errorf("%s holds n4 %v", harness.Name(n), m.State)
				}
				return nil
			})
			m, _ := n.View().Member("n4")
			if m.State != membership.Failed || m.Incarnation == math.MaxUint32 {
				t.Errorf("%s: n4 is %v at incarnation %d, want failed", harness.Name(n), m.State, m.Incarnation)
			}
		}
	})
}

// Gossip repeats an alive message many times. While the core is busy, the echoes leave room for an accusation.
func TestEchoesDoNotCrowdOutAccusations(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		n := believing(t)
		harness.Arrive(t, n, harness.AliveAt(t, "s", 1))
		harness.Eventually(t, func() error { return harness.WantState(n, "s", membership.Alive) })
		echo, accusation := packetOf(t, n, harness.AliveAt(t, "s", 1)), packetOf(t, n, suspectAt(t, "s", "n2", 1))
		harness.Parts(n).Lock.Lock()
		for range swim.MaxOffered {
			harness.Parts(n).Tap.Inbound(echo)
		}
		harness.Parts(n).Tap.Inbound(accusation)
		harness.Parts(n).Lock.Unlock()
		if err := harness.WantState(n, "s", membership.Suspect); err != nil {
			t.Error(err)
		}
	})
}

// What found no room is no echo when it comes again.
func TestDroppedRefutationCountsWhenRepeated(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		n := believing(t)
		harness.Arrive(t, n, harness.AliveAt(t, "s", 1))
		harness.Eventually(t, func() error { return harness.WantState(n, "s", membership.Alive) })
		refutation := packetOf(t, n, harness.AliveAt(t, "s", 2))
		harness.Parts(n).Lock.Lock()
		for range swim.MaxOffered {
			harness.Detector(n).Tell(membership.Tick{})
		}
		harness.Parts(n).Tap.Inbound(refutation)
		harness.Parts(n).Lock.Unlock()
		harness.Detector(n).Drain()
		harness.Parts(n).Tap.Inbound(refutation)
		if m, _ := n.View().Member("s"); m.Incarnation != 2 {
			t.Errorf("it is held at incarnation %d, want 2", m.Incarnation)
		}
	})
}

// memberlist reports no incarnation. If its report makes the core start over with a member, an echo supplies that
// again.
func TestEchoAfterTheEnginesWord(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		for name, notify := range map[string]func(memberlist.EventDelegate, *memberlist.Node){
			"joined": memberlist.EventDelegate.NotifyJoin, "updated": memberlist.EventDelegate.NotifyUpdate,
		} {
			n, s := harness.Start(t, credulous("n1")), &memberlist.Node{Name: "s", Addr: net.IP{127, 0, 0, 1}, Port: 9}
			harness.Parts(n).Delegate.NotifyJoin(s)
			echo := packetOf(t, n, aliveForm(t, "s", 5, func(*harness.AliveBody) {}))
			harness.Parts(n).Tap.Inbound(echo)
			harness.Detector(n).Tell(membership.EngineFailed{Name: "s"}) // for the core alone, as by a verdict
			notify(harness.Parts(n).Delegate, s)
			harness.Parts(n).Tap.Inbound(echo)
			if m, _ := n.View().Member("s"); m.State != membership.Alive || m.Incarnation != 5 {
				t.Errorf("%s: it is %v at incarnation %d, want alive at 5", name, m.State, m.Incarnation)
			}
		}
	})
}

func packetOf(t *testing.T, n *gossip.Node, message []byte) *memberlist.Packet {
	t.Helper()
	buf, err := wire.Wrap(message, harness.ConfigOf(n).Cluster, nil)
	if err != nil {
		t.Fatal(err)
	}
	return &memberlist.Packet{Buf: buf, From: &net.UDPAddr{IP: net.IPv4(127, 0, 0, 7), Port: 9}, Timestamp: time.Now()}
}
