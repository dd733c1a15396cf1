package peers

import (
	"net/netip"
	"testing"
	"time"

	"heartbeat/gossip/wire"
)

func TestOldGossipAboutADepartedMemberIsNotKept(t *testing.T) {
	table := NewPeerTable(16, func(int) time.Duration { return time.Minute })
	alive := wire.Seen{Kind: wire.Alive, Node: "w1", Addr: netip.MustParseAddrPort("10.0.0.1:7946"), Incarnation: 2}
	hear := func() (kept bool) {
		table.Alive(alive.Node, alive.Incarnation, alive.Addr)
		table.KeepRefutation(alive)
		return table.entries.get(alive.Node).troubles().latest != nil
	}
	table.Admit(alive.Node, time.Now())
	table.Joined(alive.Node, alive.Addr)
	if !hear() {
		t.Error("the alive message of a member is not kept")
	}
	table.Gone(alive.Node, time.Now())
	if hear() {
		t.Error("a late copy is kept after the member has gone")
	}
	alive.Incarnation++
	if !hear() {
		t.Error("the message of its return is not kept")
	}
}
