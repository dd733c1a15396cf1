package probe

import (
	"net/netip"
	"testing"
	"time"

	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/internal/swim/tap"
	"heartbeat/membership"
)

// deaf is a node whose packets get lost.
type deaf struct{ Node }

func (deaf) Send(netip.AddrPort, []byte) bool { return true }

// A member whose round trips are slow has time to answer before others are asked.
func TestProbeWaitsAsLongAsRoundTripsTake(t *testing.T) {
	const timeout, interval = 400 * time.Millisecond, time.Second
	m := membership.Member{Name: "n2", Addr: netip.MustParseAddrPort("10.0.0.2:7946")}
	book := peers.NewPeerTable(9, func(int) time.Duration { return time.Minute })
	book.Joined(m.Name, m.Addr)
	e := New(deaf{}, Config{Name: "n1", ProbeInterval: interval, ProbeTimeout: timeout, Tap: tap.New(nil, tap.Config{PeerTable: book, ProbeInterval: time.Hour}), PeerTable: book})
	for _, tc := range []struct{ rtt, want time.Duration }{{timeout / 100, timeout}, {timeout, timeout * 3 / 2}, {time.Hour, interval}} {
		book.Answered(m.Name, tc.rtt)
		q := e.Inquire(m)
		q.end()
		if q.wait != tc.want {
			t.Errorf("with round trips of %v it waits %v, want %v", tc.rtt, q.wait, tc.want)
		}
	}
}
