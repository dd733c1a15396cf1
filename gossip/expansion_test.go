package gossip

import (
	"bytes"
	"compress/lzw"
	"encoding/binary"
	"net"
	"testing"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/wire"
)

// The transport cannot look into an encrypted packet, so the tap must bound its expansion.
func TestTapBoundsTheExpansionOfEncryptedPackets(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		ring, err := NewKeyring(newKey(t, 256))
		if err != nil {
			t.Fatal(err)
		}
		c := quick("n1")
		c.Keyring = ring
		n := start(t, c)
		for size, passes := range map[int]bool{1000: true, 100_000: false} {
			var packed bytes.Buffer
			w := lzw.NewWriter(&packed, lzw.LSB, 8)
			_, _ = w.Write(bytes.Repeat([]byte{8}, size)) // a user message
			_ = w.Close()
			message := binary.BigEndian.AppendUint16([]byte("\x09\x82\xa4Algo\x00\xa3Buf\xda"), uint16(packed.Len()))
			whole, err := wire.Wrap(append(message, packed.Bytes()...), c.Cluster, ring.ring.Active()[0])
			if err != nil {
				t.Fatal(err)
			}
			if got := n.parts().Tap.Inbound(&memberlist.Packet{Buf: whole, From: &net.UDPAddr{}}) != nil; got != passes {
				t.Errorf("a packet that expands to %d bytes reaches memberlist: %v", size, got)
			}
		}
	})
}
