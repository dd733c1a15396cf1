package detection

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
	"heartbeat/simulator/testtier/racefree"
)

// tapped is a node that has a tap, and nothing else that runs.
func tapped(tb testing.TB, keys *gossip.Keyring) *gossip.Node {
	tb.Helper()
	c := gossip.Local()
	c.Name, c.Cluster, c.Keyring, c.Detector = "n1", "blue", keys, gossip.DetectorVerdicts
	c.ProbeInterval = time.Hour // or an isolation check would ask why nobody answers
	c.Transport = new(memberlist.MockNetwork).NewTransport("n1")
	n, err := gossip.Start(tb.Context(), c)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := n.Close(); err != nil {
			tb.Error(err)
		}
	})
	return n
}

// sink takes packets and forgets them.
type sink struct{ memberlist.NodeAwareTransport }

func (sink) WriteToAddress([]byte, memberlist.Address) (time.Time, error) { return time.Time{}, nil }

func (sink) SetInbound(func(*memberlist.Packet) *memberlist.Packet) {}

func (sink) Inject(*memberlist.Packet) {}

// tapCase is a packet on its way through the tap.
type tapCase struct {
	name string
	n    *gossip.Node
	run  func()
}

func suspects(l *peers.Listener, count int) {
	for i := range count {
		addr := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 1, byte(i)}), 7946)
		l.Note(membership.Member{Name: addr.String(), Addr: addr, State: membership.Suspect})
	}
}

func tapCases(tb testing.TB) []tapCase {
	ping := []byte{byte(wire.Ping), 0x84, 0xa5, 'S', 'e', 'q', 'N', 'o', 0xcd, 0x12, 0x34, 0xa4, 'N', 'o', 'd', 'e', 0xa2, 'n', '1',
		0xaa, 'S', 'o', 'u', 'r', 'c', 'e', 'A', 'd', 'd', 'r', 0xa4, 10, 0, 0, 2, 0xaa, 'S', 'o', 'u', 'r', 'c', 'e', 'P', 'o', 'r', 't', 0xcd, 0x1f, 0x0a}
	text, err := gossip.GenerateKey(256)
	if err != nil {
		tb.Fatal(err)
	}
	ring, err := gossip.NewKeyring(text)
	if err != nil {
		tb.Fatal(err)
	}
	var cases []tapCase
	for _, security := range []struct {
		name string
		ring *gossip.Keyring
		key  []byte
	}{{"plain", nil, nil}, {"encrypted", ring, harness.Ring(ring).Active()[0]}} {
		for _, packet := range []struct {
			name string
			body []byte
		}{{"ping", ping}, {"ack", wire.EncodeAck(77777)}} {
			buf, err := wire.Wrap(packet.body, "blue", security.key)
			if err != nil {
				tb.Fatal(err)
			}
			for _, state := range []string{"none", "others", "sender"} {
				n := tapped(tb, security.ring)
				p := &memberlist.Packet{Buf: buf, From: net.UDPAddrFromAddrPort(netip.MustParseAddrPort("10.0.0.2:7946")), Timestamp: time.Now()}
				switch state {
				case "others":
					suspects(&harness.Parts(n).Tap.Suspects, 10)
				case "sender":
					suspects(&harness.Parts(n).Tap.Suspects, 10)
					p.From = net.UDPAddrFromAddrPort(netip.MustParseAddrPort("10.0.1.3:7946"))
				}
				tap := harness.Parts(n).Tap
				cases = append(cases, tapCase{security.name + "/" + packet.name + "/in/suspects=" + state, n, func() { tap.Inbound(p) }})
			}
			n := tapped(tb, security.ring)
			settled(harness.Parts(n).Table, "n2", "10.0.0.2:7946", true)
			out := harness.Parts(n).Tap.Wrap(sink{})
			cases = append(cases, tapCase{security.name + "/" + packet.name + "/out", n, func() { _, _ = out.WriteToAddress(buf, memberlist.Address{Addr: "10.0.0.2:7946"}) }})
		}
	}
	return cases
}

// Most packets hold a probe or an ack: those cost no allocation.
func TestTapAllocatesNothingForProbesAndAcks(t *testing.T) {
	for _, c := range tapCases(t) {
		// The least of three, because others allocate meanwhile. The race detector makes every sync.Pool lose things.
		n := testing.AllocsPerRun(200, c.run)
		for range 2 {
			n = min(n, testing.AllocsPerRun(200, c.run))
		}
		if n > 1 || n == 1 && !racefree.Detector {
			t.Errorf("%s: %v allocations", c.name, n)
		}
		if s := harness.Parts(c.n).Tap.Stats(); s.Unreadable != 0 || s.Messages[wire.Ping]+s.Messages[wire.Ack] == 0 {
			t.Errorf("%s: the tap has not read its packets: %+v", c.name, s)
		}
	}
}

// settled notes that a member has joined.
func settled(b *peers.PeerTable, name, addr string, agent bool) {
	b.Joined(name, netip.MustParseAddrPort(addr))
	b.Settle(name, agent)
}
