package services

import (
	"context"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/services/service"
	"heartbeat/membership"
)

// goneHosts is a network in which every instance accepts connections, and all gossip ports behave alike.
type goneHosts struct {
	component.Host
	dialErr         error
	tcp, udp, heard bool // how the agent responds
	refusesPing     int  // the first ping that gets an ICMP error; 0: none

	mu           sync.Mutex
	dials, pings int
}

func (g *goneHosts) count(n *int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	*n++
}

func (*goneHosts) Connect(context.Context, netip.AddrPort, time.Duration) error { return nil }

func (g *goneHosts) Dial(netip.AddrPort, time.Duration) (net.Conn, error) {
	g.count(&g.dials)
	return nil, g.dialErr
}

func (g *goneHosts) PingOn(_ context.Context, _ net.Conn, _ string, timeout time.Duration) bool {
	time.Sleep(timeout)
	return g.tcp
}

func (g *goneHosts) Ping(_ context.Context, _ membership.Member, timeout time.Duration) (time.Duration, bool) {
	g.count(&g.pings)
	time.Sleep(timeout)
	return timeout, g.udp
}

func (g *goneHosts) Refused(membership.Member, time.Time) bool {
	return g.refusesPing > 0 && g.pings >= g.refusesPing
}

func (g *goneHosts) LastHeard(membership.Member) time.Time {
	if g.heard {
		return time.Now()
	}
	return time.Time{}
}

func TestWhatAHandshakeProves(t *testing.T) {
	const accepts, mute = service.Accepts, service.Mute
	for name, c := range map[string]struct {
		host         *goneHosts
		before, want service.Answer
	}{
		"frozen host or deleted pod":    {&goneHosts{}, accepts, mute},
		"dead agent":                    {&goneHosts{dialErr: syscall.ECONNREFUSED}, mute, accepts},
		"dead agent behind a proxy":     {&goneHosts{refusesPing: mutePings}, mute, accepts},
		"blocked gossip port":           {&goneHosts{dialErr: os.ErrDeadlineExceeded}, service.NotKnown, accepts},
		"frozen host with a full queue": {&goneHosts{dialErr: os.ErrDeadlineExceeded}, mute, mute},
		"no file descriptor":            {&goneHosts{dialErr: syscall.EMFILE}, mute, mute},
		"answer by TCP":                 {&goneHosts{tcp: true}, mute, accepts},
		"answer by UDP":                 {&goneHosts{udp: true}, mute, accepts},
		"slow agent":                    {&goneHosts{heard: true}, mute, accepts},
	} {
		synctest.Test(t, func(t *testing.T) {
			if got, _ := testHost(t.Context(), c.host, membership.Member{}, c.before); got != c.want {
				t.Errorf("%s: answer %d, want %d", name, got, c.want)
			}
		})
	}
}

// A third of 1,000 pods is deleted behind a proxy. This node watches some of them.
func TestManyMuteHostsCostOneTestEach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const hosts, watched = 333, 3
		network := new(goneHosts)
		k := &Catalog{node: network}
		var probes sync.WaitGroup
		run := func(gone bool, span time.Duration) (targets []service.Target) {
			for i := range hosts {
				ip := netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)})
				probe := service.Probe{Addr: netip.AddrPortFrom(ip, 80), Agent: netip.AddrPortFrom(ip, 7946)}
				targets = append(targets, service.Target{Probe: probe, Gone: gone, Absent: true})
			}
			seen := 0
			k.asks.keepOnly(targets, func(uint64) bool { seen++; return seen <= watched })
			for range span / askTick {
				for _, due := range k.asks.due(time.Now(), 1000, func() bool { return true }) {
					probes.Go(func() { k.asks.heard(due.live, k.probe(t.Context(), due.state)) })
				}
				time.Sleep(askTick)
			}
			probes.Wait()
			return targets
		}
		run(false, 5*time.Second)
		for _, target := range run(true, 4*time.Second) {
			if got := k.asks.answer(target); got != service.Mute {
				t.Fatalf("%v has the answer %d", target.Addr, got)
			}
		}
		run(true, time.Minute)
		t.Logf("%d connections to gossip ports, %d pings", network.dials, network.pings)
		if most := hosts + 2*60; network.dials > most || network.pings > mutePings*most {
			t.Errorf("want at most %d tests", most)
		}
		if hints := k.asks.takeHints(time.Now()); hints != nil {
			t.Errorf("%d bytes of hints about what every node finds by itself", len(hints))
		}
	})
}
