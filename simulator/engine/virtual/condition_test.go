package virtual

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/membership"
	"heartbeat/simulator/engine/virtual/bubble"
	"heartbeat/simulator/engine/virtual/fabric"
	"heartbeat/simulator/internal/wait"
	"heartbeat/simulator/testtier"
)

// A node says how it is doing itself. Here it is held against what happens to it.

// observed is a cluster in virtual time of which the first nodes, mostly n1 alone, can be cut off together.
type observed struct {
	t     *testing.T
	ctx   context.Context
	nodes []*gossip.Node
	ends  []*fabric.Endpoint
	cut   atomic.Int32 // how many
}

func observe(t *testing.T, size int, seed uint64, loss float64, cfg gossip.Config, f func(o *observed)) {
	t.Helper()
	err := bubble.Run(t, func(ctx context.Context) error {
		o := &observed{t: t, ctx: ctx}
		net := fabric.New(fabric.Config{Seed: seed, Links: func(from, to int, _ fabric.Proto) fabric.Link {
			return fabric.Link{Delay: 2 * time.Millisecond, Jitter: time.Millisecond, Loss: loss, Cut: (from < int(o.cut.Load())) != (to < int(o.cut.Load()))}
		}})
		defer func() {
			for _, n := range o.nodes {
				_ = n.Close()
			}
		}()
		for i := range size {
			end, err := net.Listen(i, address(i))
			if err != nil {
				return err
			}
			cfg.Name, cfg.Transport = fmt.Sprint("n", i+1), end
			n, err := gossip.Start(ctx, cfg)
			if err != nil {
				return err
			}
			o.nodes, o.ends = append(o.nodes, n), append(o.ends, end)
			if i > 0 {
				if _, err := n.Join(ctx, []string{address(0).String()}); err != nil {
					return err
				}
			}
		}
		o.pass(45 * time.Second) // until all count
		f(o)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func (o *observed) pass(d time.Duration) { _ = wait.Sleep(o.ctx, d) }

// await returns after how long it was so.
func (o *observed) await(what string, within time.Duration, is func() bool) time.Duration {
	o.t.Helper()
	began := time.Now()
	for !is() {
		if time.Since(began) > within {
			o.t.Fatalf("not within %v: %s", within, what)
		}
		o.pass(100 * time.Millisecond)
	}
	return time.Since(began)
}

// conditions returns what a node has said of its own condition.
func conditions(n *gossip.Node) (said []string) {
	for _, e := range n.Journal(n.Self().Name) {
		if e.Kind == membership.EntryCondition {
			said = append(said, e.Note)
		}
	}
	return said
}

func TestNodeThatIsCutOffSaysSo(t *testing.T) {
	for _, size := range []int{3, 5, 12, 30, 50} {
		for _, detector := range gossip.Detectors() {
			t.Run(fmt.Sprintf("%d/%s", size, detector), func(t *testing.T) {
				if size > 3 {
					testtier.System(t)
				}
				cfg := gossip.LAN()
				cfg.Detector = detector
				observe(t, size, uint64(size), 0.01, cfg, func(o *observed) {
					n := o.nodes[0]
					o.cut.Store(1)
					within := 10 * time.Second
					if detector == gossip.DetectorMemberlist { // no roll call: memberlist suspects one member per slowed probe
						within = time.Duration(size*cfg.AwarenessMax) * 2 * cfg.ProbeInterval
					}
					isolated := o.await("it says that it is isolated", within, func() bool { return n.View().Condition() == membership.Isolated })
					o.await("it lists nobody else alive", 2*time.Second, func() bool { return n.View().Count(membership.Alive) == 1 })
					failed := o.await("it holds all others failed", within+45*time.Second, func() bool { return n.View().Count(membership.Failed) == size-1 })
					o.pass(2 * time.Minute)
					if v := n.View(); v.Count(membership.Failed) != size-1 || v.Condition() != membership.Isolated {
						t.Errorf("two minutes later it sees %d failed and is %v", v.Count(membership.Failed), v.Condition())
					}
					o.cut.Store(0)
					// Some are suspect for a while: the engine of who returns tells whom it holds dead, and a refutation may miss somebody.
					back := o.await("nobody holds anybody failed", 40*time.Second, func() bool {
						for _, n := range o.nodes {
							if v := n.View(); v.Count(membership.Alive)+v.Count(membership.Suspect) != size {
								return false
							}
						}
						return n.View().Condition() == membership.Connected
					})
					t.Logf("isolated after %v, all failed after %v more, all back %v after the end", isolated, failed, back)
				})
			})
		}
	}
}

// With many members it takes hardly longer: they are asked together.
func TestNodeThatIsCutOffFromManySaysSo(t *testing.T) {
	testtier.System(t)
	observe(t, 150, 150, 0.01, gossip.LAN(), func(o *observed) {
		o.cut.Store(1)
		o.await("it says that it is isolated", 10*time.Second, func() bool { return o.nodes[0].View().Condition() == membership.Isolated })
	})
}

func TestFewThatAreCutOffTogetherSaySo(t *testing.T) {
	testtier.System(t)
	for seed := range uint64(12) { // in one of 25 they happened to probe each other all the time, and so missed nobody
		size := 12
		if seed == 0 {
			size = 50
		}
		observe(t, size, seed, 0.01, gossip.LAN(), func(o *observed) {
			o.cut.Store(2)
			o.await("both say that they are in a minority, and list nobody else alive", 10*time.Second, func() bool {
				for _, n := range o.nodes[:2] {
					if v := n.View(); v.Condition() != membership.Minority || v.Count(membership.Alive) > 2 {
						return false
					}
				}
				return true
			})
			o.pass(20 * time.Second)
			for _, n := range o.nodes[2:] {
				if said := conditions(n); len(said) > 0 {
					t.Errorf("seed %d: %s, one of %d, said: %q", seed, n.Self().Name, size, said)
				}
			}
		})
	}
}

// Who was cut off for a moment holds nobody failed, and accuses only the few that it had probed meanwhile.
func TestShortCutLeavesNoTrace(t *testing.T) {
	testtier.System(t)
	const probed = 3
	for seed := range uint64(10) {
		observe(t, 12, seed, 0.01, gossip.LAN(), func(o *observed) {
			n := o.nodes[0]
			o.cut.Store(1)
			o.await("it says that it is isolated", 10*time.Second, func() bool { return n.View().Condition() == membership.Isolated })
			o.cut.Store(0)
			o.await("it sees them again", 5*time.Second, func() bool {
				v := n.View() // it may be degraded for some seconds more, for its probes were not answered
				return v.Condition() < membership.Minority && v.Count(membership.Alive) >= 12-probed
			})
			o.pass(10 * time.Second)
			accused := 0
			for _, e := range o.nodes[1].Journal("") {
				if e.Subject != n.Self().Name && (e.Kind == membership.EntryFailed || e.Kind == membership.EntryVerdict) {
					t.Errorf("seed %d: n2 holds %s failed", seed, e.Subject)
				}
				if e.Kind == membership.EntryAccused && e.By == n.Self().Name {
					accused++
				}
			}
			if accused > probed {
				t.Errorf("seed %d: n1 has accused %d others", seed, accused)
			}
		})
	}
}

func TestNobodyIsDegradedThroughAnothersCrash(t *testing.T) {
	testtier.System(t)
	for _, cfg := range []gossip.Config{gossip.LAN(), gossip.WAN()} {
		t.Run(cfg.Profile, func(t *testing.T) {
			for seed := range uint64(20) {
				observe(t, 6, seed, 0, cfg, func(o *observed) {
					o.ends[5].Kill()
					o.pass(25 * cfg.ProbeInterval)
					for _, n := range o.nodes[:5] {
						if said := conditions(n); len(said) > 0 {
							t.Errorf("seed %d: %s said: %q", seed, n.Self().Name, said)
						}
					}
				})
			}
		})
	}
}

func TestNobodySaysThatItIsCutOffForLostPackets(t *testing.T) {
	testtier.System(t)
	observe(t, 20, 1, 0.05, gossip.LAN(), func(o *observed) {
		o.pass(20 * time.Minute)
		for _, n := range o.nodes {
			if said := conditions(n); len(said) > 0 {
				t.Errorf("%s said: %q", n.Self().Name, said)
			}
		}
	})
}
