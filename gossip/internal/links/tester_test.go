package links

import (
	"context"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/links/link"
	"heartbeat/membership"
)

// udpOnlyHost gets answers to its UDP pings, and none by TCP.
type udpOnlyHost struct{ idleHost }

func (udpOnlyHost) Name() string                                                   { return "self" }
func (udpOnlyHost) Known() int                                                     { return 2 }
func (udpOnlyHost) Emit(component.Event)                                           {}
func (udpOnlyHost) Unicast(string, uint8, []byte)                                  {}
func (udpOnlyHost) PingTCP(context.Context, membership.Member, time.Duration) bool { return false }

func (udpOnlyHost) Ping(context.Context, membership.Member, time.Duration) (time.Duration, bool) {
	return time.Millisecond, true
}

func (udpOnlyHost) Go(f func(context.Context)) bool {
	go f(context.Background())
	return true
}

func TestProbeKeepsTheOnsetOfAFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		core, err := membership.New(membership.Config{
			Self: "self", SuspicionLapse: time.Minute, LongestSuspicion: time.Minute, FailedRetention: time.Hour,
			LeftRetention: time.Hour, MaxMembers: 16, JournalTotal: 64,
		}, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		for i, name := range []string{"self", "peer"} {
			addr := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(i+1))
			core.Step(time.Now(), membership.Joined{Name: name, Addr: addr})
		}
		cfg := Config{ProbeInterval: time.Second, ProbeTimeout: time.Second, TCP: true}
		m := Component(udpOnlyHost{idleHost{view: core.View(time.Now())}}, cfg).API.(*Monitor)
		onset := time.Now()
		for range 2 {
			m.probe(t.Context())
			if len(m.probed) != 1 || m.probed[0].State != link.TCPBlocked || !m.probed[0].Since.Equal(onset) {
				t.Fatalf("the probe found %+v, want TCP blocked since %v", m.probed, onset)
			}
		}
	})
}
