package detection

import (
	"bytes"
	"compress/lzw"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// engineHolds says whether the engine holds the member, alive or suspect: which of the two it tells nobody.
func engineHolds(n *gossip.Node, name string) bool {
	return slices.ContainsFunc(harness.Parts(n).Memberlist.Members(), func(m *memberlist.Node) bool { return m.Name == name })
}

func viewHolds(n *gossip.Node, name string) bool {
	m, _ := n.View().Member(name)
	return m.State == membership.Alive || m.State == membership.Suspect
}

// Whatever is said about a member, in whatever order, also of the past and of the future: what the node makes of the
// tap and of the engine's events holds exactly those that the engine holds after the same packets.
func TestTapAgreesWithTheEnginesDecisions(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		const seed = 6
		rng := rand.New(rand.NewPCG(seed, seed))
		c := harness.Slow("n1")
		c.Detector = gossip.DetectorMemberlist
		n := harness.Start(t, c)
		board, err := wire.Encode(&wire.Boards{Boards: []wire.Board{{Owner: "stranger", Run: 1, Slots: []wire.BoardSlot{{Version: 1, Kind: 1, Body: []byte("x")}}}}})
		if err != nil {
			t.Fatal(err)
		}
		strangers := append([]byte{byte(wire.User)}, board...)
		for round := range 60 {
			name := fmt.Sprint("s", round)
			said := []string{"alive 1"}
			harness.Arrive(t, n, harness.AliveAt(t, name, 1))
			for range 8 {
				at := uint32(rng.IntN(5))
				var what string
				var message []byte
				switch rng.IntN(4) {
				case 0:
					what, message = "alive", harness.AliveAt(t, name, at)
				case 1:
					what, message = "suspect", suspectAt(t, name, fmt.Sprint("n", rng.IntN(9)), at)
				case 2:
					what, message = "dead", deadAt(t, name, "n2", at)
				case 3:
					what, message = "leaves", deadAt(t, name, name, at)
				}
				said = append(said, fmt.Sprint(what, " ", at))
				handled := n.Stats().Boards.Refused.Unknown
				// The engine handles a user message after all that came before it.
				harness.Arrive(t, n, message, strangers)
				harness.Eventually(t, func() error {
					if n.Stats().Boards.Refused.Unknown == handled {
						return fmt.Errorf("the engine has not handled %v", said)
					}
					return nil
				})
				if engine, view := engineHolds(n, name), viewHolds(n, name); engine != view {
					t.Errorf("seed %d, %v: held by the engine: %v, by the view: %v", seed, said, engine, view)
				}
			}
		}
	})
}

// Nothing authenticates the version of a packet's encryption. Whoever has
// recorded a packet can turn its last byte into the length of a padding that it
// does not have; the engine panics on that, so it must not get it.
func TestTapKeepsAChangedVersionFromTheEngine(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		text, err := gossip.GenerateKey(256)
		if err != nil {
			t.Fatal(err)
		}
		ring, err := gossip.NewKeyring(text)
		if err != nil {
			t.Fatal(err)
		}
		c := harness.Quick("n1")
		c.Keyring = ring
		n := harness.Start(t, c)
		whole, err := wire.Wrap(wire.EncodeAck(1), c.Cluster, harness.Ring(ring).Active()[0])
		if err != nil {
			t.Fatal(err)
		}
		p := &memberlist.Packet{Buf: whole, From: &net.UDPAddr{}}
		if harness.Parts(n).Tap.Inbound(p) != p {
			t.Error("the packet as it was sent does not reach the engine")
		}
		whole[0] = 0
		if harness.Parts(n).Tap.Inbound(p) != nil {
			t.Error("the packet with another version reaches the engine, which does not survive it")
		}
	})
}

// verdict.silence counts from a member's last packet, so forgetting one brings its verdict forward.
func TestTapRemembersEverySendersLastPacket(t *testing.T) {
	n, began := tapped(t, nil), time.Now()
	addr := func(i int) netip.AddrPort { return netip.AddrPortFrom(netip.MustParseAddr("10.0.0.2"), uint16(i+1)) }
	at := func(i int) time.Time { return began.Add(time.Duration(i) * time.Millisecond) }
	ack, err := memberlist.AddLabelHeaderToPacket(wire.EncodeAck(1), harness.ConfigOf(n).Cluster)
	if err != nil {
		t.Fatal(err)
	}
	const members = 3000
	for i := range members {
		harness.Parts(n).Tap.Inbound(&memberlist.Packet{Buf: ack, From: net.UDPAddrFromAddrPort(addr(i)), Timestamp: at(i)})
	}
	for i := range members {
		if got := harness.Parts(n).Tap.LastHeard("m", addr(i)); !got.Equal(at(i)) {
			t.Fatalf("the last packet from %v arrived at %v, want %v", addr(i), got, at(i))
		}
	}
	if got := harness.Parts(n).Tap.LastHeard("m", addr(members)); !got.IsZero() {
		t.Errorf("an address that never sent anything was heard at %v", got)
	}
}

// The transport cannot look into an encrypted packet, so the tap must bound its expansion.
func TestTapBoundsTheExpansionOfEncryptedPackets(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		ring, err := gossip.NewKeyring(harness.NewKey(t, 256))
		if err != nil {
			t.Fatal(err)
		}
		c := harness.Quick("n1")
		c.Keyring = ring
		n := harness.Start(t, c)
		for size, passes := range map[int]bool{1000: true, 100_000: false} {
			var packed bytes.Buffer
			w := lzw.NewWriter(&packed, lzw.LSB, 8)
			_, _ = w.Write(bytes.Repeat([]byte{8}, size)) // a user message
			_ = w.Close()
			message := binary.BigEndian.AppendUint16([]byte("\x09\x82\xa4Algo\x00\xa3Buf\xda"), uint16(packed.Len()))
			whole, err := wire.Wrap(append(message, packed.Bytes()...), c.Cluster, harness.Ring(ring).Active()[0])
			if err != nil {
				t.Fatal(err)
			}
			if got := harness.Parts(n).Tap.Inbound(&memberlist.Packet{Buf: whole, From: &net.UDPAddr{}}) != nil; got != passes {
				t.Errorf("a packet that expands to %d bytes reaches memberlist: %v", size, got)
			}
		}
	})
}
