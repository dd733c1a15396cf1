package peers

import (
	"io"
	"maps"
	"testing"

	"github.com/hashicorp/memberlist"
)

type gossiped string

func (gossiped) Invalidates(memberlist.Broadcast) bool { return false }
func (g gossiped) Message() []byte                     { return []byte(g) }
func (gossiped) Finished()                             {}

// An unprotected queue restarts its counter when it hands out its only message. It then confuses that message with the
// next one of equal length.
func TestQueueLosesNoMessageAfterItWasEmptied(t *testing.T) {
	cfg := memberlist.DefaultLANConfig()
	cfg.Name, cfg.Transport, cfg.LogOutput = "self", new(memberlist.MockNetwork).NewTransport("self"), io.Discard
	cfg.ProbeInterval, cfg.GossipInterval, cfg.PushPullInterval = 0, 0, 0
	list, err := memberlist.Create(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer list.Shutdown()
	if err := DropBroadcasts(list); err != nil {
		t.Fatal(err)
	}
	queue, err := gossipQueue(list)
	if err != nil {
		t.Fatal(err)
	}
	sent := map[string]int{}
	send := func(room int) {
		for _, message := range queue.GetBroadcasts(0, room) {
			sent[string(message)]++
		}
	}
	queue.QueueBroadcast(gossiped("a"))
	send(1)
	queue.QueueBroadcast(gossiped("b"))
	send(1)
	for range 2 * cfg.RetransmitMult {
		send(cfg.UDPBufferSize)
	}
	if want := (map[string]int{"a": cfg.RetransmitMult, "b": cfg.RetransmitMult}); !maps.Equal(sent, want) {
		t.Errorf("the transmissions are %v, want %v", sent, want)
	}
}
