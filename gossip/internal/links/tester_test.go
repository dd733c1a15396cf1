package links

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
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
func (udpOnlyHost) PaceRequested(context.Context, int) bool                        { return true }
func (udpOnlyHost) Known() int                                                     { return 2 }
func (udpOnlyHost) Emit(component.Event)                                           {}
func (udpOnlyHost) SendTestPacket(string, uint8, []byte)                           {}
func (udpOnlyHost) Send(string, uint8, []byte)                                     {}
func (udpOnlyHost) PingTCP(context.Context, membership.Member, time.Duration) bool { return false }

func (udpOnlyHost) Ping(context.Context, membership.Member, time.Duration) (time.Duration, bool) {
	return time.Millisecond, true
}

func (udpOnlyHost) Dial(netip.AddrPort, time.Duration) (net.Conn, error) {
	return nil, os.ErrDeadlineExceeded
}

func (udpOnlyHost) Go(f func(context.Context)) bool {
	go f(context.Background())
	return true
}

func TestProbeKeepsTheOnsetOfAFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := Config{ProbeInterval: time.Second, ProbeTimeout: time.Second, TCP: true}
		m := Component(udpOnlyHost{idleHost{view: viewOf(t, "peer")}}, cfg).API.(*Monitor)
		onset := time.Now()
		for range 2 {
			m.probe(t.Context())
			if len(m.probed) != 1 || m.probed[0].State != link.TCPBlocked || !m.probed[0].Since.Equal(onset) {
				t.Fatalf("the probe found %+v, want TCP blocked since %v", m.probed, onset)
			}
		}
	})
}

// resumingHost has a peer that answers no TCP ping until it resumes, and then loses some SYNs.
type resumingHost struct {
	udpOnlyHost
	resumes  time.Time
	lostSYNs *atomic.Int32
}

func (h resumingHost) PingTCP(context.Context, membership.Member, time.Duration) bool {
	return !time.Now().Before(h.resumes) && h.lostSYNs.Add(-1) < 0
}

func TestLostSYNsAfterAPauseAreNotAFirewall(t *testing.T) {
	for lost := range int32(4) {
		synctest.Test(t, func(t *testing.T) {
			host := resumingHost{udpOnlyHost{idleHost{view: viewOf(t, "peer")}}, time.Now().Add(tcpTimeout), new(atomic.Int32)}
			host.lostSYNs.Store(lost)
			m := Component(host, Config{ProbeInterval: time.Second, ProbeTimeout: time.Second, TCP: true}).API.(*Monitor)
			if o, _ := m.test(t.Context(), membership.Member{Name: "peer"}, true, false); o.State != link.OK {
				t.Errorf("with %d lost SYNs, the link is %v", lost, o.State)
			}
		})
	}
}

func TestPausedTesterReportsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := Config{ProbeInterval: time.Second, ProbeTimeout: time.Second, TCP: true}
		m := Component(udpOnlyHost{idleHost{view: viewOf(t, "peer")}}, cfg).API.(*Monitor)
		m.pauses.Tick(time.Now()) // the timer does not fire during the test
		if m.probe(t.Context()); len(m.probed) > 0 || len(m.Confirmed()) > 0 {
			t.Errorf("the probe found %+v", m.probed)
		}
	})
}

// muteHost sends nothing that arrives. It last heard from its peer at the given time.
type muteHost struct {
	udpOnlyHost
	heard time.Time
}

func (muteHost) RelaysTo(string, bool) []string            { return nil }
func (muteHost) Overdue(string)                            {}
func (muteHost) Refused(membership.Member, time.Time) bool { return false }
func (h muteHost) LastHeard(membership.Member) time.Time   { return h.heard }

func (muteHost) PingVia(context.Context, membership.Member, []netip.AddrPort, time.Duration) bool {
	return false
}

// The peers of a mute node stop probing it, so their last packets can be older than the test.
func TestPacketsCountFromTheStartOfTheSilence(t *testing.T) {
	for _, c := range []struct {
		name       string
		state      membership.State
		heardAfter time.Duration // since the state began, 10 s before the test
		want       bool
	}{
		{"a suspect that kept sending", membership.Suspect, 5 * time.Second, true},
		{"a suspect that crashed", membership.Suspect, 500 * time.Millisecond, false},
		{"a live member that has just crashed", membership.Alive, 9 * time.Second, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			since := time.Now().Add(-10 * time.Second)
			host := muteHost{udpOnlyHost{idleHost{view: viewOf(t, "peer")}}, since.Add(c.heardAfter)}
			m := Component(host, Config{ProbeInterval: time.Second, ProbeTimeout: time.Second}).API.(*Monitor)
			var result link.Test
			peer := membership.Member{Name: "peer", State: c.state, Since: since}
			m.investigate(t.Context(), peer, &result, time.Now())
			if result.HeardFrom != c.want {
				t.Errorf("%s: heard from = %v", c.name, result.HeardFrom)
			}
		})
	}
}

func TestManyLinksWithoutUDPAreTestedRarely(t *testing.T) {
	for _, c := range []struct {
		members, doubted int
		want             time.Duration
	}{{4, 3, 10 * time.Second}, {20, 1, 10 * time.Second}, {20, 3, 40 * time.Second}, {1000, 3, time.Minute}} {
		m := Component(udpOnlyHost{}, Config{ProbeInterval: time.Second}).API.(*Monitor)
		for i := range c.doubted {
			m.noteProbe(fmt.Sprint("n", i), 0, false)
		}
		if got := m.blockedSpacingLocked(c.members); got != 10*time.Second {
			t.Errorf("%+v: the first confirmation waits %v", c, got)
		}
		m.peers["n0"].reported = link.UDPBlocked
		if got := m.blockedSpacingLocked(c.members); got != c.want {
			t.Errorf("%+v: tests are %v apart", c, got)
		}
	}
}

func TestRepairOfUDPResumesTests(t *testing.T) {
	m := Component(udpOnlyHost{}, Config{ProbeInterval: time.Second}).API.(*Monitor)
	now := time.Now()
	m.restAt = now.Add(time.Minute)
	for _, state := range []link.State{link.UDPBlocked, link.OK} {
		m.record(link.Observation{Peer: "peer", State: state, At: now}, false)
		if resumed := !m.restAt.After(now); resumed != (state == link.OK) {
			t.Errorf("the link is %v, and tests resume in %v", state, m.restAt.Sub(now))
		}
	}
}

func TestBlockedUDPIsConfirmedBeforeOtherLinksAreTested(t *testing.T) {
	blocked, now := link.Observation{State: link.UDPBlocked}, time.Now()
	want := []peer{
		{Observation: blocked, due: now},
		{due: now.Add(-time.Minute)},
		{Observation: blocked, reported: link.UDPBlocked, due: now.Add(-time.Second)},
	}
	for i := range want[1:] {
		if compareUrgency(want[i], want[i+1]) >= 0 || compareUrgency(want[i+1], want[i]) <= 0 {
			t.Errorf("test %d is not before test %d", i, i+1)
		}
	}
}

// stalledHost runs no test that its monitor starts.
type stalledHost struct{ udpOnlyHost }

func (stalledHost) Go(func(context.Context)) bool { return true }

func TestLinkWithoutUDPIsRetestedAlone(t *testing.T) {
	for state, want := range map[link.State]int{link.UDPBlocked: 1, link.Lossy: 2} {
		host := stalledHost{udpOnlyHost{idleHost{view: viewOf(t, "a", "b")}}}
		m := Component(host, Config{ProbeInterval: time.Second}).API.(*Monitor)
		for _, name := range []string{"a", "b"} {
			m.record(link.Observation{Peer: name, State: state, At: time.Now()}, false)
			m.startDueTest(time.Now().Add(time.Minute))
		}
		if m.testing != want {
			t.Errorf("%v: %d tests run at once, want %d", state, m.testing, want)
		}
	}
}

// Without TCP probes, blocked UDP makes a running member fail, and later tests must still name that cause.
func TestFailureSupersedesOnlyEarlierTests(t *testing.T) {
	core, now := coreOf(t, "a", "b"), time.Now()
	core.Step(now, membership.EngineFailed{Name: "a"})
	for after, want := range map[time.Duration]bool{-time.Minute: true, time.Second: true, time.Minute: false} {
		p := peer{Peer: "a", State: link.UDPBlocked, At: now.Add(after)}
		if got := p.supersededByFailure(core.View(now)); got != want {
			t.Errorf("a test %v after the failure is superseded: %v", after, got)
		}
	}
}
