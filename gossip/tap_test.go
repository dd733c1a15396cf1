package gossip

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/wire"
)

// Nothing authenticates the version of a packet's encryption. Whoever has
// recorded a packet can turn its last byte into the length of a padding that it
// does not have; the engine panics on that, so it must not get it.
func TestTapKeepsAChangedVersionFromTheEngine(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		text, err := GenerateKey(256)
		if err != nil {
			t.Fatal(err)
		}
		ring, err := NewKeyring(text)
		if err != nil {
			t.Fatal(err)
		}
		c := quick("n1")
		c.Keyring = ring
		n := start(t, c)
		whole, err := wire.Wrap(wire.EncodeAck(1), c.Cluster, ring.ring.Active()[0])
		if err != nil {
			t.Fatal(err)
		}
		p := &memberlist.Packet{Buf: whole, From: &net.UDPAddr{}}
		if n.parts().Tap.Inbound(p) != p {
			t.Error("the packet as it was sent does not reach the engine")
		}
		whole[0] = 0
		if n.parts().Tap.Inbound(p) != nil {
			t.Error("the packet with another version reaches the engine, which does not survive it")
		}
	})
}

// verdict.silence counts from a member's last packet, so forgetting one brings its verdict forward.
func TestTapRemembersEverySendersLastPacket(t *testing.T) {
	n, began := tapped(t, nil), time.Now()
	addr := func(i int) netip.AddrPort { return netip.AddrPortFrom(netip.MustParseAddr("10.0.0.2"), uint16(i+1)) }
	at := func(i int) time.Time { return began.Add(time.Duration(i) * time.Millisecond) }
	ack, err := memberlist.AddLabelHeaderToPacket(wire.EncodeAck(1), n.cfg.Cluster)
	if err != nil {
		t.Fatal(err)
	}
	const members = 3000
	for i := range members {
		n.parts().Tap.Inbound(&memberlist.Packet{Buf: ack, From: net.UDPAddrFromAddrPort(addr(i)), Timestamp: at(i)})
	}
	for i := range members {
		if got := n.parts().Tap.LastHeard("m", addr(i)); !got.Equal(at(i)) {
			t.Fatalf("the last packet from %v arrived at %v, want %v", addr(i), got, at(i))
		}
	}
	if got := n.parts().Tap.LastHeard("m", addr(members)); !got.IsZero() {
		t.Errorf("an address that never sent anything was heard at %v", got)
	}
}
