package virtual

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/membership"
	"heartbeat/simulator/engine/virtual/bubble"
	"heartbeat/simulator/engine/virtual/fabric"
	"heartbeat/simulator/testtier"
)

// lanCluster is a cluster with default settings whose nodes are driven directly, without a scenario.
type lanCluster struct {
	net       *fabric.Network
	endpoints []*fabric.Endpoint
	nodes     []*gossip.Node

	mu     sync.Mutex
	failed []string // guarded by mu; "observer member: reason"
}

func onLANCluster(t *testing.T, size int, seed uint64, age time.Duration, f func(*lanCluster) error) {
	t.Helper()
	err := bubble.Run(t, func(ctx context.Context) error {
		c := &lanCluster{net: fabric.New(fabric.Config{Seed: seed})}
		c.cut(func(int, int, fabric.Proto) bool { return false })
		defer func() {
			for i, n := range c.nodes {
				c.endpoints[i].Crash()
				_ = n.Close()
			}
		}()
		rng := rand.New(rand.NewPCG(seed, 0))
		for i := range size {
			endpoint, err := c.net.Listen(i, address(i))
			if err != nil {
				return err
			}
			cfg := gossip.LAN()
			cfg.Name, cfg.Transport = fmt.Sprint("n", i), endpoint
			n, err := gossip.Start(ctx, cfg)
			if err != nil {
				return err
			}
			c.endpoints, c.nodes = append(c.endpoints, endpoint), append(c.nodes, n)
			go c.recordFailures(cfg.Name, n.Watch(0))
			time.Sleep(time.Duration(rng.Int64N(int64(2*time.Second) / int64(size))))
		}
		if err := gossip.Converge(ctx, c.nodes); err != nil {
			return err
		}
		time.Sleep(age + time.Duration(rng.Int64N(int64(2*time.Second))))
		return f(c)
	})
	if err != nil {
		t.Errorf("%d nodes, seed %d: %v", size, seed, err)
	}
}

func (c *lanCluster) recordFailures(observer string, w *gossip.Watcher) {
	for ev, err := w.Next(context.Background()); err == nil; ev, err = w.Next(context.Background()) {
		if ev.Change.Kind == membership.ChangeFailed {
			c.mu.Lock()
			c.failed = append(c.failed, fmt.Sprintf("%s %s: %s", observer, ev.Change.Member.Name, ev.Change.Reason))
			c.mu.Unlock()
		}
	}
}

func (c *lanCluster) wantFailures(want int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.failed) != want {
		return fmt.Errorf("%d verdicts, want %d: %q", len(c.failed), want, c.failed)
	}
	return nil
}

func (c *lanCluster) cut(cut func(from, to int, proto fabric.Proto) bool) {
	c.net.SetLinks(func(from, to int, proto fabric.Proto) fabric.Link {
		return fabric.Link{Delay: 2 * time.Millisecond, Jitter: time.Millisecond, Cut: cut(from, to, proto)}
	})
}

// stop ends the nodes from that index on.
func (c *lanCluster) stop(from int, how func(*fabric.Endpoint)) {
	for i := from; i < len(c.nodes); i++ {
		how(c.endpoints[i])
	}
	for _, n := range c.nodes[from:] {
		go n.Close()
	}
}

// allSee waits, and checks that the nodes below that index see all the others so.
func (c *lanCluster) allSee(after time.Duration, from int, want string, ok func(membership.Member) bool) error {
	time.Sleep(after)
	for i, n := range c.nodes[:from] {
		for j := from; j < len(c.nodes); j++ {
			if m, _ := n.View().Member(fmt.Sprint("n", j)); !ok(m) {
				return fmt.Errorf("n%d does not see n%d %s: %+v", i, j, want, m)
			}
		}
	}
	return nil
}

func isUnreachable(m membership.Member) bool { return m.Unreachable }
func isFailed(m membership.Member) bool      { return m.State == membership.Failed }
func isAlive(m membership.Member) bool       { return m.State == membership.Alive }

func (c *lanCluster) sentBytes() (sum uint64) {
	for _, n := range c.nodes {
		for _, bytes := range n.Stats().SentBytes {
			sum += bytes
		}
	}
	return sum
}

func TestKillIsNoticedAtOnce(t *testing.T) {
	for _, tc := range []struct {
		size, survivors int
		age             time.Duration
	}{{2, 1, 35 * time.Second}, {3, 2, time.Second}, {20, 19, time.Second}, {10, 3, 35 * time.Second}} {
		for seed := range uint64(3) {
			t.Run(fmt.Sprint(tc, ", seed ", seed), func(t *testing.T) {
				if seed > 0 {
					testtier.System(t)
				}
				onLANCluster(t, tc.size, seed, tc.age, func(c *lanCluster) error {
					c.stop(tc.survivors, (*fabric.Endpoint).Kill)
					if tc.size-tc.survivors == 1 {
						if err := c.allSee(300*time.Millisecond, tc.survivors, "unreachable", isUnreachable); err != nil {
							return err
						}
						return c.allSee(400*time.Millisecond, tc.survivors, "failed", isFailed)
					}
					return c.allSee(time.Second, tc.survivors, "failed", isFailed)
				})
			})
		}
	}
}

// Each end of the cut needs the other's testimony for a quorum, and may have to ask for it (rule 4).
func TestKillBesideACutLinkAndAPausedWitness(t *testing.T) {
	for seed := range uint64(8) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			if seed > 1 {
				testtier.System(t)
			}
			onLANCluster(t, 5, seed, time.Second, func(c *lanCluster) error {
				role := rand.New(rand.NewPCG(seed, 1)).Perm(5)
				a, b, paused, killed := role[0], role[1], role[3], role[4]
				c.cut(func(from, to int, _ fabric.Proto) bool { return from == a && to == b || from == b && to == a })
				time.Sleep(15 * time.Second)
				c.endpoints[paused].Freeze()
				time.Sleep(200 * time.Millisecond)
				c.endpoints[killed].Kill()
				time.Sleep(3 * time.Second)
				for _, i := range role[:3] {
					if m, _ := c.nodes[i].View().Member(fmt.Sprint("n", killed)); !isFailed(m) {
						return fmt.Errorf("n%d sees the killed %s as %v", i, m.Name, m.State)
					}
				}
				return nil
			})
		})
	}
}

func TestBriefOutageIsUnreachableButNotFailed(t *testing.T) {
	for _, tc := range []struct {
		size, from int
		outage     time.Duration
	}{{3, 2, 4500 * time.Millisecond}, {12, 11, 4500 * time.Millisecond}, {12, 9, 4 * time.Second}} {
		for seed := range uint64(4) {
			t.Run(fmt.Sprint(tc, ", seed ", seed), func(t *testing.T) {
				if seed > 0 || tc.size > 3 {
					testtier.System(t)
				}
				onLANCluster(t, tc.size, seed, 35*time.Second, func(c *lanCluster) error {
					c.cut(func(from, to int, _ fabric.Proto) bool { return from < tc.from != (to < tc.from) })
					err := c.allSee(tc.outage, tc.size-1, "unreachable", isUnreachable)
					if err != nil && tc.from == tc.size-1 {
						return err
					}
					c.cut(func(int, int, fabric.Proto) bool { return false })
					if err := c.allSee(20*time.Second, tc.from, "alive", isAlive); err != nil {
						return err
					}
					return c.wantFailures(0)
				})
			})
		}
	}
}

func TestOnlyTheDeadHostFailsWhenOnlyTCPPasses(t *testing.T) {
	testtier.System(t)
	for seed := range uint64(3) {
		onLANCluster(t, 5, seed, 35*time.Second, func(c *lanCluster) error {
			c.cut(func(_, _ int, proto fabric.Proto) bool { return proto == fabric.UDP })
			time.Sleep(15 * time.Second)
			c.stop(4, (*fabric.Endpoint).Crash)
			if err := c.allSee(90*time.Second, 4, "failed", isFailed); err != nil {
				return err
			}
			return c.wantFailures(4)
		})
	}
}

func TestSlowNodesCostLittleAndShow(t *testing.T) {
	testtier.System(t)
	onLANCluster(t, 30, 1, 5*time.Second, func(c *lanCluster) error {
		for _, e := range c.endpoints[:3] {
			e.Stall(500*time.Millisecond, 2500*time.Millisecond)
		}
		time.Sleep(20 * time.Second)
		before := c.sentBytes()
		const samples = 20
		degraded := make([]int, len(c.nodes))
		for range samples {
			time.Sleep(time.Minute / samples)
			for i, n := range c.nodes {
				if n.View().Condition() == membership.Degraded {
					degraded[i]++
				}
			}
		}
		if rate := (c.sentBytes() - before) / 30 / 60; rate > 700 { // 2,300 without the grace
			return fmt.Errorf("%d bytes per node and second", rate)
		}
		for i, times := range degraded { // a healthy node that probes several slow ones in a row is degraded briefly
			if mostly := times > samples/2; mostly != (i < 3) {
				return fmt.Errorf("n%d was degraded in %d of %d samples", i, times, samples)
			}
		}
		return c.wantFailures(0)
	})
}

// A slow node gives more than half of its ring predecessor's answers, and accuses healthy nodes.
func TestOnlySlowNodesAreDegraded(t *testing.T) {
	testtier.System(t)
	for _, tc := range []struct {
		name                  string
		size, slow, survivors int
		cut                   bool
		degraded              int
	}{
		{"one of three", 3, 1, 3, false, 1},
		{"one of five", 5, 1, 5, false, 1},
		{"two of four survivors", 5, 2, 4, false, 2},
		{"with a cut link", 4, 1, 4, true, 1},
		{"two survivors cannot tell which is slow", 3, 1, 2, false, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			for seed := range uint64(3) {
				onLANCluster(t, tc.size, seed, 15*time.Second, func(c *lanCluster) error {
					c.cut(func(from, to int, _ fabric.Proto) bool { return tc.cut && from+to == 1 })
					c.stop(tc.survivors, (*fabric.Endpoint).Kill)
					for _, e := range c.endpoints[:tc.slow] {
						e.Stall(500*time.Millisecond, 2500*time.Millisecond)
					}
					time.Sleep(time.Minute)
					for range 60 {
						time.Sleep(time.Second)
						for i, n := range c.nodes[:tc.survivors] {
							if got := n.View().Condition(); (got == membership.Degraded) != (i < tc.degraded) {
								return fmt.Errorf("n%d is %v with health score %d", i, got, n.Info().HealthScore)
							}
						}
					}
					return nil
				})
			}
		})
	}
}

// memberlist declares a hung process failed after about 6 s at this size. One run in ten takes over 9 s, so the median
// needs this many runs.
func TestHangAfterARefutationIsNotMuchLater(t *testing.T) {
	testtier.System(t)
	var took []time.Duration
	for seed := range uint64(21) {
		onLANCluster(t, 10, seed, 5*time.Second, func(c *lanCluster) error {
			for c.nodes[0].Stats().Heard.Accusations == 0 {
				c.endpoints[9].Freeze()
				time.Sleep(100 * time.Millisecond)
			}
			c.endpoints[9].Thaw()
			time.Sleep(5 * time.Second)
			c.endpoints[9].Freeze()
			began := time.Now()
			for c.allSee(100*time.Millisecond, 9, "failed", isFailed) != nil && time.Since(began) < time.Minute {
			}
			took = append(took, time.Since(began))
			return nil
		})
	}
	if slices.Sort(took); took[len(took)/2] > 9*time.Second {
		t.Errorf("verdicts took %v, want a median of at most 9 s", took)
	}
}

// memberlist's refutations travel by UDP, so it declares a member failed that has just answered over TCP.
func TestTwoNodesWithOnlyTCPKeepEachOther(t *testing.T) {
	testtier.System(t)
	wrong := 0
	for seed := range uint64(10) {
		onLANCluster(t, 2, seed, 35*time.Second, func(c *lanCluster) error {
			c.net.SetLinks(func(_, _ int, proto fabric.Proto) fabric.Link {
				return fabric.Link{Delay: 2 * time.Millisecond, Loss: 0.005, Cut: proto == fabric.UDP}
			})
			time.Sleep(2 * time.Minute)
			if c.wantFailures(0) != nil {
				wrong++
			}
			return nil
		})
	}
	if wrong > 3 { // a lost segment can still make the deciding probe late
		t.Errorf("%d of 10 runs have a false positive", wrong)
	}
}
