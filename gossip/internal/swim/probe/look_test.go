package probe

import (
	"context"
	"net/netip"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/internal/swim/tap"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// recovering is a node whose pings to "subject" are lost until a given time. Its control answers after a delay.
type recovering struct {
	Node
	ctx          context.Context
	pings        *peers.Pings
	reachableAt  time.Time
	controlTakes time.Duration
}

func (n recovering) MemberlistPing(t membership.Target) error {
	switch {
	case t.Name != "subject":
		time.Sleep(n.controlTakes)
	case time.Now().Before(n.reachableAt):
		return os.ErrDeadlineExceeded
	}
	return nil
}

// Send carries only pings to the subject.
func (n recovering) Send(_ netip.AddrPort, ping []byte) bool {
	return time.Now().Before(n.reachableAt) || wire.NewPeeker("", nil).Peek(ping, func(s wire.Seen) {
		n.pings.Answered(wire.Seen{Kind: wire.Ack, SeqNo: s.SeqNo})
	}) == nil
}

func (n recovering) Go(f func(context.Context)) bool      { go f(n.ctx); return true }
func (n recovering) GoProbe(f func(context.Context)) bool { return n.Go(f) }

// The first pings of a probe fall into an outage. A member that is reachable before the probe ends is not silent.
func TestProbeOutlastsAnOutage(t *testing.T) {
	for _, c := range []struct {
		name                       string
		wait, outage, controlTakes time.Duration
		answered                   bool
	}{
		{"it ends while late answers count", 3 * time.Second, 2 * time.Second, 0, true},
		{"it ends just before a control answers", 0, 250 * time.Millisecond, 300 * time.Millisecond, true},
		{"it does not end", 3 * time.Second, time.Hour, 300 * time.Millisecond, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			book := peers.NewPeerTable(9, func(int) time.Duration { return time.Minute })
			packets := tap.New(nil, tap.Config{PeerTable: book})
			node := recovering{ctx: t.Context(), pings: &packets.Pings, reachableAt: time.Now().Add(c.outage), controlTakes: c.controlTakes}
			probes := New(node, Config{
				ProbeInterval: time.Second, ProbeTimeout: 400 * time.Millisecond,
				Tap: packets, PeerTable: book, DisableTCPProbes: true,
			})
			got, _ := probes.LookAt(t.Context(), membership.Probe{
				Subject: membership.Target{Name: "subject"}, Controls: []membership.Target{{Name: "control"}},
				AnyControl: true, Last: true, Wait: c.wait,
			}, func(membership.Probed) {})
			if got.Answered != c.answered || got.Deaf() {
				t.Errorf("%s: %+v", c.name, got)
			}
		})
	}
}
