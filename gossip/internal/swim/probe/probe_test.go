package probe

import (
	"context"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/internal/base/health"
	"heartbeat/gossip/internal/swim/isolation"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/internal/swim/tap"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

const (
	probeTimeout = 500 * time.Millisecond
	lost         = time.Hour
)

// network is a node with the members n2, n3 and n4 in virtual time. n2 is the subject, and n3 the only relay that can
// reach it. Its fields must not change while a probe runs.
type network struct {
	memberlist.Transport
	ctx     context.Context
	prober  *Prober
	pings   *peers.Pings
	inbound func(*memberlist.Packet) *memberlist.Packet
	core    *membership.Core
	began   time.Time
	direct  time.Duration // the subject's round-trip time
	outage  time.Duration // it answers no ping that is sent earlier
	relayed time.Duration // the time that n3 takes to return an ack
	control time.Duration // the round-trip time of n3 and n4
	tcp     string        // "answers", "stalled", "refuses", or "" for silence
	refuses bool          // its host refuses pings
	closed  bool          // it has just closed the ring's connection
	health  int           // this node's local health score, where 0 is best

	mu   sync.Mutex
	told []membership.Input
	sent int // direct pings of the subject
}

func member(i byte) membership.Member {
	addr := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, i}), 7946)
	return membership.Member{Name: "n" + string('0'+i), Addr: addr, State: membership.Alive}
}

func (n *network) start(t *testing.T, members byte) *network {
	n.ctx, n.began = t.Context(), time.Now()
	n.core, _ = membership.New(membership.Config{Self: "n1"}, n.began)
	table := peers.NewPeerTable(9, func(int) time.Duration { return time.Minute })
	for i := range members {
		m := member(i + 1)
		n.core.Step(n.began, membership.Joined{Name: m.Name, Addr: m.Addr})
		table.Joined(m.Name, m.Addr)
		table.Settle(m.Name, true)
	}
	local := health.New(time.Second, time.Second/2)
	contact := isolation.New(nil, local, time.Second, probeTimeout)
	contact.DisableCheck()
	anybody := func(netip.Addr) bool { return true }
	packets := tap.New(tapHost{}, tap.Config{PeerTable: table, Health: local, ProbeInterval: time.Hour, Allowed: anybody})
	packets.Wrap(n)
	n.pings = &packets.Pings
	n.prober = New(n, Config{
		Name: "n1", ProbeInterval: time.Second, ProbeTimeout: probeTimeout, Silence: 6 * time.Second, IndirectProbes: 3,
		Relays: true, Tap: packets, PeerTable: table, Contact: contact, Health: local,
		Scheduler: budget.NewScheduler(time.Second, local), Loopback: func() netip.AddrPort { return member(1).Addr },
	})
	return n
}

type tapHost struct{ tap.Node }

func (tapHost) Address() netip.AddrPort { return member(1).Addr }

func (n *network) SetInbound(f func(*memberlist.Packet) *memberlist.Packet) { n.inbound = f }
func (n *network) Inject(*memberlist.Packet)                                {}
func (n *network) Refused(netip.AddrPort, time.Time) bool                   { return n.refuses }
func (n *network) Left() bool                                               { return false }
func (n *network) Health() int                                              { return n.health }
func (n *network) ConnectionClosed(string) bool                             { return n.closed }
func (n *network) Heard(membership.Target, peers.Answer)                    {}
func (n *network) Go(f func(context.Context)) bool                          { go f(n.ctx); return true }

func (n *network) View() *membership.View {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.core.View(time.Now())
}

func (n *network) Others() []membership.Member { return n.View().Members()[1:] }

func (n *network) Tell(in membership.Input) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.told = append(n.told, in)
}

func told[T membership.Input](n *network) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.ContainsFunc(n.told, func(in membership.Input) bool { _, is := in.(T); return is })
}

func (n *network) Send(to netip.AddrPort, message []byte) bool {
	return wire.NewPeeker("", nil).Peek(message, func(s wire.Seen) {
		kind, after := wire.Ack, n.control
		switch {
		case s.Kind == wire.IndirectPing && to == member(3).Addr && n.relayed != lost:
			after = n.relayed
		case s.Kind == wire.IndirectPing:
			kind, after = wire.Nack, probeTimeout+n.control
		case s.Kind != wire.Ping:
			return
		case to == member(2).Addr:
			n.mu.Lock()
			n.sent++
			n.mu.Unlock()
			if after = n.direct; time.Since(n.began) < n.outage {
				return
			}
		}
		time.AfterFunc(after, func() { n.pings.Answered(wire.Seen{Kind: kind, SeqNo: s.SeqNo}) })
	}) == nil
}

func (n *network) Dial(addr netip.AddrPort, timeout time.Duration) (net.Conn, error) {
	switch {
	case addr != member(2).Addr || n.tcp == "":
		select {
		case <-time.After(timeout):
		case <-n.ctx.Done():
		}
		return nil, os.ErrDeadlineExceeded
	case n.tcp == "refuses":
		return nil, syscall.ECONNREFUSED
	}
	ours, theirs := net.Pipe()
	go func() {
		if _, err := theirs.Read(make([]byte, 1000)); err == nil && n.tcp == "answers" {
			_, _ = theirs.Write([]byte{byte(wire.Ack)})
		}
	}()
	return ours, nil
}

const quick = 2 * time.Millisecond

// Rules 1 and 2: a member that answers on any path is not accused, and a node that may be cut off accuses nobody.
func TestRoutineProbe(t *testing.T) {
	for name, c := range map[string]struct {
		*network
		members         byte
		accused, routed bool
	}{
		"it answers":            {&network{direct: quick, relayed: lost}, 4, false, false},
		"it answers a bit late": {&network{direct: 700 * time.Millisecond, relayed: lost}, 4, false, false},
		"one ping is lost":      {&network{direct: quick, outage: quick, relayed: quick}, 4, false, false},
		"it answers a relay":    {&network{direct: lost, relayed: quick}, 4, false, true},
		"it answers by TCP":     {&network{direct: lost, relayed: lost, tcp: "answers"}, 4, false, false},
		"it is silent":          {&network{direct: lost, relayed: lost}, 4, true, false},
		"it is stalled":         {&network{direct: lost, relayed: lost, tcp: "stalled"}, 4, true, false},
		"everybody is silent":   {&network{direct: lost, relayed: lost, control: lost}, 4, false, false},
		"both others are":       {&network{direct: lost, relayed: lost, control: lost}, 3, true, false},
		"the only other is":     {&network{direct: lost, relayed: lost}, 2, true, false},
		"its process is gone":   {&network{direct: lost, relayed: lost, refuses: true, tcp: "refuses"}, 4, true, false},
		"a firewall rejects":    {&network{direct: lost, relayed: quick, refuses: true, tcp: "refuses"}, 4, false, true},
		"it rejects only UDP":   {&network{direct: lost, relayed: lost, refuses: true, tcp: "answers"}, 4, false, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := c.start(t, c.members)
			n.prober.Probe(t.Context(), member(2))
			time.Sleep(5 * time.Second)
			if accused, routed := told[membership.Accused](n), n.prober.Via("n2") == "n3"; accused != c.accused || routed != c.routed {
				t.Errorf("%s: accused is %v and routed %v, want %v and %v", name, accused, routed, c.accused, c.routed)
			}
		})
	}
}

func TestRoutineProbeWaitsForDistantRelays(t *testing.T) {
	for _, rtt := range []time.Duration{320 * time.Millisecond, 450 * time.Millisecond, 700 * time.Millisecond} {
		for _, measured := range [][]string{{"n2", "n3", "n4"}, {"n2"}, {"n3", "n4"}} {
			synctest.Test(t, func(t *testing.T) {
				n := (&network{direct: lost, relayed: lost, control: rtt}).start(t, 4)
				for _, name := range measured {
					n.prober.cfg.PeerTable.Answered(name, rtt)
				}
				n.prober.Probe(t.Context(), member(2))
				time.Sleep(5 * time.Second)
				if !told[membership.Accused](n) {
					t.Errorf("no accusation at a round trip of %v, measured to %v", rtt, measured)
				}
			})
		}
	}
}

// An unhealthy node may be the reason for the silence, so each point of its score adds the usual wait once more.
func TestUnhealthyNodeAccusesLater(t *testing.T) {
	for score := range 4 {
		synctest.Test(t, func(t *testing.T) {
			n := (&network{direct: lost, relayed: lost, health: score}).start(t, 4)
			n.prober.Probe(t.Context(), member(2))
			slowdown := time.Duration(1 + score)
			time.Sleep(time.Until(n.began.Add(slowdown * 750 * time.Millisecond)))
			early := told[membership.Accused](n)
			time.Sleep(slowdown * time.Second)
			if accused := told[membership.Accused](n); early || !accused {
				t.Errorf("with a score of %d, accused too early: %v; accused in the end: %v", score, early, accused)
			}
		})
	}
}

// Rule 7: only a refusal that follows the end of the ring's connection accuses without a wait for relays.
func TestClosedConnectionAccusesAtOnce(t *testing.T) {
	for _, closed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			n := (&network{direct: lost, relayed: lost, tcp: "refuses", closed: closed}).start(t, 4)
			n.prober.AccuseAt(member(2).Addr)
			time.Sleep(quick)
			if told[membership.Accused](n) != closed {
				t.Errorf("closed is %v, accused is %v", closed, !closed)
			}
		})
	}
}

func TestRouteEndsWithADirectAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := (&network{direct: 5 * quick, outage: 10 * time.Second, relayed: quick}).start(t, 4)
		for _, want := range []string{"n3", "n3", ""} {
			n.prober.Probe(t.Context(), member(2))
			time.Sleep(5 * time.Second)
			if got := n.prober.Via("n2"); got != want {
				t.Errorf("after %v the relay is %q, want %q", time.Since(n.began), got, want)
			}
		}
	})
}

func TestFinalProbe(t *testing.T) {
	const second = time.Second
	for name, c := range map[string]struct {
		*network
		wait                    time.Duration
		offered                 bool
		answered, deaf, stalled bool
	}{
		"it is silent":                       {network: &network{direct: lost, relayed: lost}, wait: 3 * second},
		"a late answer counts":               {network: &network{direct: 3 * second, relayed: lost}, wait: 3 * second, answered: true},
		"it comes too late":                  {network: &network{direct: 3 * second, relayed: lost}},
		"an outage ends during the wait":     {network: &network{outage: 2 * second, relayed: lost}, wait: 3 * second, answered: true},
		"it ends before the controls answer": {network: &network{outage: second / 4, control: second / 3, relayed: lost}, answered: true},
		"this node reads late":               {network: &network{direct: 2200 * time.Millisecond, control: 2 * second, relayed: lost}, answered: true},
		"this node is cut off":               {network: &network{direct: lost, control: lost, relayed: lost}, deaf: true},
		"a member that hears it relays":      {network: &network{direct: lost, relayed: quick}, offered: true, answered: true},
		"its host accepts a connection":      {network: &network{direct: lost, relayed: lost, tcp: "stalled"}, stalled: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := c.start(t, 4)
			if c.offered {
				n.prober.Offered("n2", "n3")
			}
			got := n.prober.ProbeSuspect(t.Context(), membership.Probe{
				Subject: target(member(2)), Controls: []membership.Target{target(member(4))}, Last: true, Wait: c.wait, Connect: true,
			})
			if stalled := told[membership.Accepted](n); got.Answered != c.answered || !got.Answered && got.Deaf() != c.deaf || stalled != c.stalled {
				t.Errorf("%s: %+v, stalled is %v", name, got, stalled)
			}
		})
	}
}

// Rule 15.
func TestAProbeBeyondThisNodesLimitsIsNoEvidence(t *testing.T) {
	for name, limit := range map[string]func(Config){
		"none":             func(Config) {},
		"no budget":        func(c Config) { c.Scheduler.Charge(budget.Probe, 1000) },
		"a dropped packet": func(c Config) { time.AfterFunc(probeTimeout/2, c.Health.NoteDrop) },
		"no socket": func(c Config) {
			for range budget.MaxSockets {
				c.Scheduler.OpenSocket(budget.Probe)
			}
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := (&network{direct: lost, relayed: lost}).start(t, 4)
			limit(n.prober.cfg)
			got := n.prober.ProbeSuspect(t.Context(), membership.Probe{Subject: target(member(2)), Connect: true})
			if got.Postponed != (name != "none") {
				t.Errorf("%s: %+v", name, got)
			}
			limit(n.prober.cfg)
			if got := n.prober.Verify(t.Context(), member(2)); got.Answered || got.Postponed != (name != "none") {
				t.Errorf("%s: %+v", name, got)
			}
		})
	}
}

// Rule 11. A slow member gets few pings, because all witnesses probe it and its buffer would overflow.
func TestExtendedProbe(t *testing.T) {
	for name, c := range map[string]struct {
		*network
		want membership.PatientlyProbed
	}{
		"healthy":        {&network{direct: quick, relayed: lost}, membership.PatientlyProbed{Pings: 5, Answers: 5}},
		"slow":           {&network{direct: 4 * time.Second, relayed: lost}, membership.PatientlyProbed{Pings: 3, Answers: 2, Late: 2}},
		"behind a relay": {&network{direct: lost, relayed: quick}, membership.PatientlyProbed{Pings: 8, Answers: 8}},
		"silent":         {&network{direct: lost, relayed: lost}, membership.PatientlyProbed{Pings: 8, ControlsAsked: 1, ControlsAnswered: 1}},
		"all are silent": {&network{direct: lost, relayed: lost, control: lost}, membership.PatientlyProbed{Pings: 8, ControlsAsked: 1}},
	} {
		synctest.Test(t, func(t *testing.T) {
			got, _ := c.start(t, 4).prober.ProbeExtended(t.Context(), membership.PatientProbe{
				Subject: target(member(2)), Controls: []membership.Target{target(member(4))},
			})
			if c.want.Subject = "n2"; got != c.want {
				t.Errorf("%s: %+v, want %+v", name, got, c.want)
			}
		})
	}
}

// A member whose round trips are slow has time to answer before others are asked.
func TestProbeWaitsAsLongAsRoundTripsTake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := (&network{direct: 700 * time.Millisecond, relayed: lost}).start(t, 4)
		n.prober.cfg.PeerTable.Answered("n2", 600*time.Millisecond)
		if !n.prober.Probe(t.Context(), member(2)) || n.sent != 1 {
			t.Errorf("it took %d pings, or has not answered", n.sent)
		}
	})
}

// When a brief cut ends, a connection succeeds although the ping before it was lost.
func TestAnswerByTCPAloneIsVerified(t *testing.T) {
	for direct, blocked := range map[time.Duration]bool{quick: false, lost: true} {
		synctest.Test(t, func(t *testing.T) {
			n := (&network{direct: direct}).start(t, 4)
			from := net.UDPAddrFromAddrPort(member(3).Addr)
			n.inbound(&memberlist.Packet{Buf: wire.EncodeAck(1), From: from, Timestamp: time.Now()})
			n.prober.AnsweredByTCP("n2")
			atOnce := n.prober.NeedsTCP("n2")
			time.Sleep(2 * probeTimeout)
			if later := n.prober.NeedsTCP("n2"); atOnce || later != blocked {
				t.Errorf("UDP is blocked: %v; it needs TCP at once: %v, and later: %v", blocked, atOnce, later)
			}
		})
	}
}
