package tap

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/base/health"
	"heartbeat/gossip/internal/swim/peers"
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
