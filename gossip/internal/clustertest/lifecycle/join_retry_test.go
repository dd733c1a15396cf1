package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/wire"
)

// A node that has crashed and restarts at another address is admitted as soon as its former process is failed, although
// one of its seeds is paused.
func TestAFrozenSeedDoesNotHoldUpARestart(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		frozen, _ := harness.Listen(t, harness.Host, 0) // the host accepts, and nobody answers
		nodes := harness.Cluster(t, 3, nil)
		if err := nodes[2].Close(); err != nil {
			t.Fatal(err)
		}
		c := harness.Quick("n3")
		c.StreamTimeout = 10 * time.Second
		again := harness.Start(t, c)
		conflicts, began := 0, time.Now()
		if _, err := again.JoinUntil(t.Context(), append(harness.SeedOf(nodes[0]), frozen.Addr().String()), func(int, time.Duration, error) { conflicts++ }); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); conflicts == 0 || took >= c.StreamTimeout {
			t.Errorf("it was let in after %v and %d conflicts", took, conflicts)
		}
	})
}

// The newcomer's own table is full before it has its seed, so it has to ask other members whether they list it.
func TestRefusalOutlastsMembersThatDoNotRespond(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 3, func(c *gossip.Config) { c.MaxMembers = 3 })
		c := harness.Quick("late")
		c.MaxMembers = 3
		late := harness.Start(t, c)
		joined := make(chan error, 1)
		go func() {
			_, err := late.Join(t.Context(), harness.SeedOf(nodes[0]))
			joined <- err
		}()
		harness.Eventually(t, func() error {
			if info := late.Info(); !info.Confirming {
				return errors.New("the join is not being confirmed")
			}
			return nil
		})
		if err := <-joined; !errors.Is(err, gossip.ErrNotAdmitted) || late.Info().Confirming {
			t.Fatalf("join: %v, %+v", err, late.Info())
		}
		for _, n := range nodes {
			n.Close()
		}
		if err := harness.Joiner(late).Check(t.Context(), nil); !errors.Is(err, gossip.ErrNotAdmitted) || late.Info().Refusal == "" {
			t.Errorf("the refusal ended although no member lists the node: %v", err)
		}
	})
}

// A higher limit takes a restart of all members. A refused node that hears them leave has no member left to try.
func TestRefusedNodeJoinsAfterTheMembersRestart(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 2, func(c *gossip.Config) { c.MaxMembers = 2 })
		late := harness.Start(t, harness.Quick("late"))
		if _, err := late.Join(t.Context(), harness.SeedOf(nodes[0])); !errors.Is(err, gossip.ErrNotAdmitted) {
			t.Fatalf("join: %v", err)
		}
		for _, n := range nodes {
			if err := n.Leave(t.Context()); err != nil {
				t.Fatal(err)
			}
			// An ack carries this by chance.
			harness.Detector(n).Send(late.Self().Addr, wire.EncodeDead(harness.Name(n), harness.Name(n), n.Self().Incarnation))
			n.Close()
		}
		harness.Eventually(t, func() error { return harness.WantCounts(late, 1, 0, 2) })
		time.Sleep(time.Minute)

		c := harness.Quick("n1")
		c.Port = int(nodes[0].Self().Addr.Port())
		harness.Start(t, c)
		harness.Eventually(t, func() error {
			if s := late.JoinState(); !s.Serves {
				return fmt.Errorf("the node does not serve: %+v", s)
			}
			return nil
		})
	})
}

// All hosts usually have one list of seeds, which includes their own addresses. If each started a cluster while the
// others are unreachable, a partition at boot would give several clusters.
func TestOwnSeedStartsNoClusterWhileAnotherSeedIsDown(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		down := harness.Start(t, harness.Quick("n1"))
		n := harness.Start(t, harness.Quick("n2"))
		seeds := slices.Concat(harness.SeedOf(down), harness.SeedOf(n))
		down.Close()
		_, err := n.Join(t.Context(), seeds)
		if failed, ok := errors.AsType[*gossip.SeedError](err); !ok || failed.Seed != seeds[0] {
			t.Errorf("beside a seed that is down, Join returned %v", err)
		}
		if _, err := n.Join(t.Context(), harness.SeedOf(n)); err != nil {
			t.Errorf("as its only seed, Join returned %v", err)
		}
	})
}

func TestJoinUntilRetriesUntilTheSeedIsThere(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		probe := harness.Start(t, harness.Quick("probe"))
		port := int(probe.Self().Addr.Port())
		probe.Close()
		n := harness.Start(t, harness.Quick("n2"))
		c := harness.Quick("n1")
		c.Port = port
		var seed *gossip.Node
		res, err := n.JoinUntil(t.Context(), harness.SeedOf(probe), func(attempt int, wait time.Duration, err error) {
			if attempt == 1 {
				seed = harness.Start(t, c)
			}
			if wait < 250*time.Millisecond || wait > 30*time.Second {
				t.Errorf("attempt %d waits %v", attempt, wait)
			}
		})
		if err != nil || len(res.Joined) != 1 || seed == nil {
			t.Fatalf("got %+v, %v", res, err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := n.JoinUntil(ctx, []string{"127.0.0.1:1"}, nil); !errors.Is(err, context.Canceled) {
			t.Errorf("canceled: %v", err)
		}
	})
}
