package gossip

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"heartbeat/gossip/internal/base/packet"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/memberlist"
)

// news is a broadcast of the engine's that replaces no other one.
type news []byte

func (n news) Message() []byte                     { return n }
func (news) Invalidates(memberlist.Broadcast) bool { return false }
func (news) Finished()                             {}

// asEngine encodes a message as the engine does: its type and a map of its fields.
func asEngine(t *testing.T, message any) []byte {
	t.Helper()
	buf := bytes.NewBuffer([]byte{0})
	if err := codec.NewEncoder(buf, &codec.MsgpackHandle{}).Encode(message); err != nil {
		t.Fatal(err)
	}
	return buf.Bytes()
}

// However small the news are, the largest packet holds no more messages than its
// byte counts, and a byte more would.
func TestLargestPacketCanBeCounted(t *testing.T) {
	smallest := asEngine(t, struct {
		Incarnation uint32
		Node, From  string
	}{1, "a", "b"})
	carrier := asEngine(t, struct{ SeqNo uint32 }{1})
	queue := &memberlist.TransmitLimitedQueue{NumNodes: func() int { return 1000 }, RetransmitMult: 4}
	for range 1000 {
		queue.QueueBroadcast(news(smallest))
	}
	const lengthField = 2
	for size, want := range map[int]int{packet.Largest: 255, packet.Largest + 1: 256} {
		if got := 1 + len(queue.GetBroadcasts(lengthField, size-packet.Compound-len(carrier))); got != want {
			t.Errorf("a packet of %d bytes holds %d messages, want %d", size, got, want)
		}
	}
}

func TestLargePacketSizesStillStart(t *testing.T) {
	c := Local()
	c.Name, c.PacketSize = "n1", 65507
	if err := c.Validate(); err != nil {
		t.Error(err)
	}
	if err := c.Warnings(); err == nil || !strings.HasPrefix(err.Error(), fmt.Sprintf("gossip.packet_size: 65507 is reduced to %d", packet.Largest)) {
		t.Errorf("got %v", err)
	}
	if got := (&Node{cfg: c}).memberlistConfig().UDPBufferSize; got != packet.Largest {
		t.Errorf("the engine fills packets of %d bytes", got)
	}
	c.PacketSize = packet.Largest
	if err := c.Warnings(); err != nil {
		t.Error(err)
	}
}
