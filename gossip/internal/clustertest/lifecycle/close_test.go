package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/rs/zerolog"
	"go.uber.org/goleak"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/membership"
)

// asking is a log writer that asks the node, as an embedder's may.
type asking struct {
	node  atomic.Pointer[gossip.Node]
	lines atomic.Int32
}

func (a *asking) Write(line []byte) (int, error) {
	if n := a.node.Load(); n != nil {
		n.View()
		a.lines.Add(1)
	}
	return len(line), nil
}

func TestLogWriterMayAskTheNode(t *testing.T) {
	c := harness.Slow("n1")
	w := new(asking)
	c.Logger = zerolog.New(w)
	n, err := gossip.Start(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	w.node.Store(n)
	done := make(chan struct{})
	go func() {
		defer close(done)
		self := &memberlist.Node{Name: "n1", Addr: []byte{127, 0, 0, 1}, Port: 9}
		harness.Parts(n).Delegate.NotifyConflict(self, &memberlist.Node{Name: "n1", Addr: []byte{127, 0, 0, 2}, Port: 9})
		n.View()
		n.Close()
	}()
	select {
	case <-done:
	case <-time.After(30 * time.Second):
		t.Fatal("the node waits for its log, and the log for the node")
	}
	if w.lines.Load() == 0 {
		t.Error("the conflict was not logged before the end of Close")
	}
}

func TestNothingHappensAfterClose(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		n := harness.Start(t, harness.Slow("n1"))
		harness.Arrive(t, n, harness.AliveAt(t, "s", 1))
		harness.Eventually(t, func() error { return harness.WantState(n, "s", membership.Alive) })
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
		last := n.Stats().Events
		harness.Parts(n).Table.Suspect("s", 1)
		harness.Parts(n).Delegate.NotifyLeave(&memberlist.Node{Name: "s"}) // a suspicion timer that outlives the engine
		if err := harness.WantState(n, "s", membership.Alive); err != nil {
			t.Errorf("after close: %v", err)
		}
		if got := n.Stats().Events; got != last {
			t.Errorf("%d events after close", got-last)
		}
	})
}

// An update that waits to be gossiped must not hold up Close for as long as its
// own context allows.
//
// Close waits for a mutex meanwhile, which would stop virtual time.
func TestCloseLetsAnUpdateOfTagsEnd(t *testing.T) {
	c := harness.Slow("n1")
	c.GossipInterval = 700 * time.Millisecond
	n := harness.Start(t, c)
	harness.Arrive(t, n, harness.AliveAt(t, "s", 1))
	harness.Eventually(t, func() error { return harness.WantState(n, "s", membership.Alive) })
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	updated := make(chan error, 1)
	go func() {
		_, err := n.UpdateTags(ctx, map[string]string{"a": "b"}, nil)
		updated <- err
	}()
	harness.Eventually(t, func() error {
		if n.View().Self().Tags["a"] != "b" {
			return errors.New("the update has not begun")
		}
		return nil
	})
	closed := make(chan struct{})
	go func() { n.Close(); close(closed) }()
	select {
	case <-closed:
	case <-time.After(30 * time.Second):
		t.Fatal("close waits for the update's context")
	}
	if err := <-updated; err != nil {
		t.Errorf("update: %v", err)
	}
}

func TestCloseEndsOperationsAndWatchers(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		n := harness.Start(t, harness.Quick("n1"))
		w := n.Watch(1)
		n.Close()
		if err := n.Close(); err != nil {
			t.Errorf("second close: %v", err)
		}
		if ev, err := w.Next(t.Context()); err != nil || ev.Change.Kind != membership.ChangeJoined {
			t.Errorf("the event from before the close: %+v, %v", ev, err)
		}
		if _, err := w.Next(t.Context()); !errors.Is(err, gossip.ErrClosed) {
			t.Errorf("after the last event: %v, want ErrClosed", err)
		}
		if _, err := n.Join(t.Context(), []string{"127.0.0.1:1"}); !errors.Is(err, gossip.ErrClosed) {
			t.Errorf("join: %v", err)
		}
		if err := n.Leave(t.Context()); !errors.Is(err, gossip.ErrClosed) {
			t.Errorf("leave: %v", err)
		}
		if n.View().Len() != 1 {
			t.Error("the last view is gone")
		}
	})
}

// The engine alone would keep the probe of an unresponsive member alive after
// its shutdown for as long as ProbeInterval allows.
func TestCloseEndsAProbeUnderWay(t *testing.T) {
	for _, encrypted := range []bool{false, true} {
		harness.RunVirtual(t, fmt.Sprintf("encrypted=%v", encrypted), func(t *testing.T) {
			before := goleak.IgnoreCurrent()
			var ring *gossip.Keyring
			if encrypted {
				text, _ := gossip.GenerateKey(128)
				ring, _ = gossip.NewKeyring(text)
			}
			nodes := harness.Cluster(t, 2, func(c *gossip.Config) {
				c.Keyring = ring
				c.ProbeInterval, c.ProbeTimeout = 4*time.Second, 3900*time.Millisecond
			})
			nodes[1].Close()
			n := nodes[0]
			harness.Eventually(t, func() error { return waiting(n) })
			n.Close()
			goleak.VerifyNone(t, before)
		})
	}
}

// waiting is nil while a ping of the node waits for its ack.
func waiting(n *gossip.Node) error {
	if len(harness.Parts(n).Tap.Pings.Open(time.Hour)) == 0 {
		return errors.New("no ping is waiting")
	}
	return nil
}

// One that waits is not forgotten over many that are answered meanwhile.
func TestCloseEndsAPingThatManyFollowed(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		other := harness.Start(t, harness.Quick("n2"))
		c := harness.Quick("n1")
		c.ProbeInterval, c.ProbeTimeout = time.Minute, 50*time.Second
		n := harness.Start(t, c)
		harness.Detector(n).Go(func(context.Context) { _, _ = harness.Parts(n).Memberlist.Ping("silent", harness.SilentAt(t)) })
		harness.Eventually(t, func() error { return waiting(n) })
		for range 2 * peers.MaxPings {
			if _, err := harness.Parts(n).Memberlist.Ping("n2", net.UDPAddrFromAddrPort(other.Self().Addr)); err != nil {
				t.Fatal(err)
			}
		}
		began := time.Now()
		_ = n.Close()
		if took := time.Since(began); took > 40*time.Second {
			t.Errorf("closing took %v", took)
		}
	})
}
