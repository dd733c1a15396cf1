package gossip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip/internal/swim/probe"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// A member that many accuse, and that refutes and answers, is alive, however soon the look begins; Close does not wait for one.
func TestPatientLookAtOneThatAnswers(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, network *virtualNetwork) {
		nodes := cluster(t, 4, func(c *Config) {
			judging(c)
			network.attach(c)
			c.VerdictProbation = time.Minute
		})
		n := nodes[0]
		looks := func() int { return n.parts().Tap.Pings.Watches() }
		accuse := func(by string) {
			m, _ := n.View().Member("n4")
			n.detector.Tell(membership.Accused{Subject: "n4", Incarnation: m.Incarnation, Accuser: by, Source: membership.SourceInbound})
			n.detector.Tell(membership.Refuted{Subject: "n4", Incarnation: m.Incarnation + 1})
			n.detector.Drain()
		}
		for _, by := range []string{"n1", "n2", "n3"} {
			accuse(by)
		}
		eventually(t, func() error {
			if looks() == 1 {
				return nil
			}
			return fmt.Errorf("%d looks are under way", looks())
		})
		eventually(t, func() error {
			if looks() != 0 {
				return fmt.Errorf("%d looks are under way", looks())
			}
			return nil
		})
		if m, _ := n.View().Member("n4"); m.State == membership.Failed || m.Probation {
			t.Errorf("%+v", m)
		}
		for _, e := range n.Journal("n4") {
			if e.Kind == membership.EntryUnreliable {
				t.Errorf("%+v", e)
			}
		}
	})
}

// olderPings are those that were not answered and were sent longer ago than that.
func olderPings(n *Node, longAgo time.Duration) []uint32 {
	newer := n.parts().Tap.Pings.Open(longAgo)
	return slices.DeleteFunc(n.parts().Tap.Pings.Open(time.Hour), func(seqNo uint32) bool { return slices.Contains(newer, seqNo) })
}

// A last look that may wait takes an answer that comes long after the engine has given up its ping. Either reports early that there is none yet.
func TestLastLookWaitsForLateAnswers(t *testing.T) {
	n := start(t, quick("n1"))
	socket, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.ParseIP(host)})
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	subject := membership.Target{Name: "s", Addr: socket.LocalAddr().(*net.UDPAddr).AddrPort()}
	type result struct {
		membership.Probed
		ok bool
	}
	ended, early := make(chan result, 1), make(chan membership.Probed, 4) // a look tells at most two
	look := func(wait time.Duration) {
		n.detector.GoProbe(func(ctx context.Context) {
			outcome, ok := n.parts().Prober.LookAt(ctx, membership.Probe{Subject: subject, Incarnation: 7, Last: true, Wait: wait}, func(so membership.Probed) { early <- so })
			ended <- result{outcome, ok}
		})
	}
	look(time.Hour)
	var seqNo uint32
	ping := make([]byte, 1500)
	size, err := socket.Read(ping)
	if err := errors.Join(err, wire.NewPeeker("", nil).Peek(ping[:size], func(s wire.Seen) { seqNo = s.SeqNo })); err != nil {
		t.Fatal(err)
	}
	for sent := time.Now(); time.Since(sent) < 2*n.cfg.ProbeTimeout; { // the look's other pings, until the first is late
		_ = socket.SetReadDeadline(sent.Add(2 * n.cfg.ProbeTimeout))
		_, _ = socket.Read(ping)
	}
	select {
	case r := <-ended:
		t.Fatalf("it did not wait: %+v", r)
	default:
	}
	arrive(t, n, wire.EncodeAck(seqNo))
	if r := <-ended; !r.ok || !r.Answered || r.Subject != "s" || r.Incarnation != 7 || !r.Last {
		t.Errorf("%+v", r)
	}
	look(0)
	if r := <-ended; !r.ok || r.Answered || r.Early {
		t.Errorf("without waiting: %+v", r)
	}
	for range 2 {
		if so := <-early; !so.Early || so.Answered || so.Subject != "s" || so.Incarnation != 7 || !so.Last {
			t.Errorf("early: %+v", so)
		}
	}
}

// A member that is late gets only the first pings: all look at it, and the rest would be lost in its buffer.
func TestPatientLookAtOneThatIsLate(t *testing.T) {
	c := quick("n1")
	c.VerdictSilence = time.Hour
	n := start(t, c)
	subject := membership.Target{Name: "s", Addr: netip.MustParseAddrPort("127.0.0.1:9")}
	n.detector.GoProbe(func(ctx context.Context) {
		n.parts().Prober.LookPatiently(ctx, membership.PatientProbe{Subject: subject})
	})
	eventually(t, func() error { // long enough for all others, if they were sent as the first ones are
		if got := olderPings(n, 2*n.cfg.ProbeTimeout+probe.PatientPings*n.cfg.ProbeInterval); len(got) < probe.FirstPings {
			return fmt.Errorf("%d pings are old", len(got))
		}
		return nil
	})
	seqNos := olderPings(n, 0)
	if len(seqNos) != probe.FirstPings {
		t.Errorf("%d pings before an answer may have come, want %d", len(seqNos), probe.FirstPings)
	}
	arrive(t, n, wire.EncodeAck(seqNos[0]))
	arrive(t, n, wire.EncodeAck(seqNos[1]))
	eventually(t, func() error {
		if n.parts().Tap.Pings.Watches() != 0 {
			return errors.New("two answers were late, and the look goes on")
		}
		return nil
	})
}
