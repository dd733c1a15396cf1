package outbox

import (
	"fmt"
	"testing"

	"heartbeat/gossip/internal/base/packet"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Orders and testimonies go first in turn, and what is missing to our share is owed until a packet is full.
func TestShareOfUserMessages(t *testing.T) {
	o := newOutbox(new(fake))
	kinds := func(messages [][]byte) map[string]int {
		got := make(map[string]int)
		for _, m := range messages {
			msg, err := wire.Decode(m)
			if err != nil {
				t.Fatal(err)
			}
			got[fmt.Sprintf("%T", msg)]++
		}
		return got
	}
	if o.Broadcasts(3, 10); o.share.owed.Load() != 0 {
		t.Error("something is owed while nothing waits")
	}
	for i := range 100 {
		order, err := wire.Encode(&wire.ForcedOut{Subject: fmt.Sprint("n", i), By: "n1", ID: uint64(i) + 1})
		if err != nil {
			t.Fatal(err)
		}
		o.Relay(uint64(i)+1, order)
		o.Testify(membership.Testify{Subject: fmt.Sprint("n", i), Incarnation: 1, Witnesses: []string{"n1"}})
	}
	seen := make(map[string]int)
	for range 2 {
		got := kinds(o.Broadcasts(3, 500))
		if len(got) != 1 && len(got) != 2 {
			t.Errorf("%v", got)
		}
		for k, v := range got {
			seen[k] += v
		}
	}
	if len(seen) != 2 || o.share.owed.Load() != 0 {
		t.Errorf("in two packets: %v, owed %d", seen, o.share.owed.Load())
	}
	for i := range 2 {
		o.Broadcasts(3, 10)
		if owed := o.share.owed.Load(); owed != int64((i+1)*o.cfg.PacketSize/shareOf) {
			t.Errorf("%d bytes are owed after %d packets without room", owed, i+1)
		}
	}
	if got := o.Broadcasts(3, o.cfg.PacketSize); len(got) == 0 || packet.Size(got, 3) > o.cfg.PacketSize {
		t.Errorf("%d messages of %d bytes in an empty packet", len(got), packet.Size(got, 3))
	}
}
