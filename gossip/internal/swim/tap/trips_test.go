package tap

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/internal/base/health"
	"heartbeat/gossip/internal/swim/isolation"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

func TestSlowWithoutAnAccusation(t *testing.T) {
	const timely, distant, late, overdue = time.Millisecond, 600 * time.Millisecond, 2 * time.Second, 4 * time.Second
	for _, tt := range []struct {
		name   string
		rounds int
		took   [3]time.Duration // by member
		want   bool
	}{
		{"lasting delay", 6, [3]time.Duration{late, late, late}, true},
		{"brief delay", 3, [3]time.Duration{late, late, late}, false},
		{"long paths", 20, [3]time.Duration{distant, distant, distant}, false},
		{"one healthy peer", 20, [3]time.Duration{timely, late, late}, false},
		{"the peers are slow too", 20, [3]time.Duration{late, overdue, overdue}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			table := peers.NewPeerTable(10, func(int) time.Duration { return time.Minute })
			tap := New(new(backlogged), Config{
				Name: "self", PeerTable: table, ProbeInterval: time.Second, ProbeTimeout: time.Second / 2,
				Health: health.New(time.Second, time.Second/2),
			})
			for seqNo := range uint32(3 * tt.rounds) {
				member := seqNo % 3
				name, addr := "abc"[member:member+1], netip.AddrPortFrom(netip.IPv6Loopback(), uint16(member+1))
				table.Joined(name, addr)
				tap.TimePing(seqNo, name, addr)
				time.Sleep(tt.took[member])
				tap.TimePing(seqNo+100, "other", netip.AddrPort{}) // reports earlier pings as lost
				tap.timeAck(seqNo, addr)
			}
			if got := tap.Slow(); got != tt.want {
				t.Errorf("%s: slow is %v, want %v", tt.name, got, tt.want)
			}
		})
	}
}

// lossCounter counts the pings that are reported as lost.
type lossCounter struct {
	backlogged
	lost int
}

func (*lossCounter) Pinging(membership.Target, uint32) {}

func (c *lossCounter) Probed(_ string, _ time.Duration, answered bool) {
	if !answered {
		c.lost++
	}
}

// After another host has taken a member's name, a relay can still be asked to ping the former address.
func TestPingOfAFormerAddressIsNoLoss(t *testing.T) {
	const current, former = "10.0.0.9:1", "10.0.0.3:1"
	for addr, want := range map[string]int{current: 1, former: 0} {
		synctest.Test(t, func(t *testing.T) {
			table, node := peers.NewPeerTable(10, func(int) time.Duration { return time.Minute }), new(lossCounter)
			table.Joined("n3", netip.MustParseAddrPort(current))
			table.Settle("n3", true)
			tap := New(node, Config{
				Name: "self", PeerTable: table, ProbeInterval: time.Second, ProbeTimeout: time.Second / 2,
				Health: health.New(time.Second, time.Second/2), Contact: new(isolation.Contact),
			})
			tap.cfg.Contact.DisableCheck()
			tap.outboundTo(memberlist.Address{Name: "n3", Addr: addr}, wire.EncodePing(1, "n3"))
			time.Sleep(time.Minute)
			tap.TimePing(2, "other", netip.AddrPort{}) // reports earlier pings as lost
			if node.lost != want {
				t.Errorf("an unanswered ping of %s counts as %d losses, want %d", addr, node.lost, want)
			}
		})
	}
}
