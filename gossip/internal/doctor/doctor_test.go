package doctor

import (
	"context"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// recorder is a node without a network, whose callbacks never finish.
type recorder struct {
	sent    [][]byte
	started int
}

func (r *recorder) Send(_ netip.AddrPort, m []byte) bool                           { r.sent = append(r.sent, m); return true }
func (r *recorder) Go(func(context.Context)) bool                                  { r.started++; return true }
func (r *recorder) PingTCP(context.Context, membership.Member, time.Duration) bool { return false }

func TestResponderIsBounded(t *testing.T) {
	from := netip.MustParseAddrPort("192.0.2.1:4000")
	for target, want := range map[string]int{
		"192.0.2.1": maxCallbacks, "198.51.100.1": 0, "127.0.0.1": 0, "::1": 0, "fe80::1": 0, "0.0.0.0": 0, "224.0.0.1": 0,
	} {
		node := new(recorder)
		r := NewResponder(node, func(ip netip.Addr) bool { return ip.String() != "198.51.100.1" })
		request := wire.Checkup{Size: 30, Name: "n1", Addr: netip.AddrPortFrom(netip.MustParseAddr(target), 7946)}
		for range 100 {
			r.Respond(from, 1, request)
		}
		if node.started != want {
			t.Errorf("%s: %d callbacks, want %d", target, node.started, want)
		}
		for _, response := range node.sent {
			if len(response) > len(request.Encode(wire.Ping, 1)) {
				t.Fatalf("%s: the response is longer than the request", target)
			}
		}
	}
}

func TestClockAllowsForTheRoundTrip(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		skew, rtt time.Duration
		want      string
	}{{900 * ms, ms, OK}, {1100 * ms, ms, Problem}, {-1100 * ms, ms, Problem}, {1100 * ms, 400 * ms, Unchecked}, {0, 3000 * ms, Unchecked}} {
		var got string
		p := peer{udp: true, checkup: new(wire.Checkup), skew: c.skew, rtt: c.rtt}
		if p.judgeClock(func(_, result, _, _ string, _ ...any) { got = result }); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestSilenceIsBlockedOnlyIfLossCannotExplainIt(t *testing.T) {
	addr := netip.MustParseAddrPort("192.0.2.1:7946")
	h := &Host{Advertise: addr, Local: map[netip.Addr]bool{addr.Addr(): true}, PacketSize: 1400}
	for lost, want := range map[int]string{
		0:   "advertise tcp",
		20:  "udp",
		50:  "loss udp",
		180: "loss",
		199: "loss",
	} {
		// Small pings work, and every other test met silence.
		e := evidence{portInUse: true, peers: []*peer{{
			addr: netip.MustParseAddrPort("192.0.2.2:7946"), seed: true, udp: true, loss: loss{maxTries, lost},
			tcpErr: os.ErrDeadlineExceeded, checkup: new(wire.Checkup), calledBack: true, tcpIn: wire.CallbackFailed,
		}}}
		var problems []string
		for _, f := range e.judge(h) {
			if f.Result == Problem {
				problems = append(problems, f.Check)
			}
		}
		if got := strings.Join(problems, " "); got != want {
			t.Errorf("%d lost: problems with %q, want %q", lost, got, want)
		}
	}
}

func TestSilentLocalAgentIsNamedAsACause(t *testing.T) {
	addr := netip.MustParseAddrPort("192.0.2.1:7946")
	h := &Host{Advertise: addr, Local: map[netip.Addr]bool{addr.Addr(): true}}
	for _, tt := range []struct {
		portInUse bool
		tcpIn     wire.Callback
		want      bool
	}{
		{true, wire.CallbackFailed, true},
		{true, wire.CallbackNone, true}, // the peer cannot test TCP
		{true, wire.CallbackAnswered, false},
		{false, wire.CallbackFailed, false},
	} {
		p := &peer{addr: netip.MustParseAddrPort("192.0.2.2:7946"), udp: true, loss: loss{maxTries, 0}}
		p.calledBack, p.tcpIn = true, tt.tcpIn
		var advice string
		(&evidence{portInUse: tt.portInUse}).judgePaths(h, p, func(_, _, fix, _ string, _ ...any) { advice += fix })
		if strings.Contains(advice, "stalled") != tt.want {
			t.Errorf("%+v: the advice is %q", tt, advice)
		}
	}
}
