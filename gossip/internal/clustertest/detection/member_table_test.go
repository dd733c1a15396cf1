package detection

import (
	"fmt"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/membership"
)

// restarted starts a new process of a closed node, at its address.
func restarted(t *testing.T, old *gossip.Node, seeds []string, edit func(*gossip.Config)) *gossip.Node {
	t.Helper()
	c := harness.Quick(harness.Name(old))
	edit(&c)
	c.Port = int(harness.Detector(old).Address().Port())
	n := harness.Start(t, c)
	if _, err := n.Join(t.Context(), seeds); err != nil {
		t.Fatal(err)
	}
	return n
}

// A service that crashes twice in a minute and is restarted at once is alive again at once: a new process has no past.
func TestRestartedTwiceIsAliveAtOnce(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		edit := func(c *gossip.Config) {
			judging(c)
			c.VerdictProbation = time.Hour
		}
		nodes := harness.Cluster(t, 5, edit)
		victim := nodes[4]
		for range 2 {
			if err := victim.Close(); err != nil {
				t.Fatal(err)
			}
			for _, n := range nodes[:4] {
				harness.Eventually(t, func() error { return harness.WantState(n, "n5", membership.Failed) })
			}
			victim = restarted(t, victim, harness.SeedOf(nodes[0]), edit)
			for _, n := range nodes[:4] {
				harness.Eventually(t, func() error { return harness.WantState(n, "n5", membership.Alive) })
			}
		}
	})
}

// An order to prune right after a verdict is carried out by all, though the engine still holds the member suspect.
func TestPruneRightAfterTheVerdict(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 5, func(c *gossip.Config) {
			judging(c)
			c.SuspicionMult = 20
		})
		if err := nodes[4].Close(); err != nil {
			t.Fatal(err)
		}
		for _, n := range nodes[:4] {
			harness.Eventually(t, func() error { return harness.WantState(n, "n5", membership.Failed) })
		}
		if err := nodes[0].ForceLeave(t.Context(), "n5", true); err != nil {
			t.Fatal(err)
		}
		for _, n := range nodes[:4] {
			harness.Eventually(t, func() error {
				if m, ok := n.View().Member("n5"); ok {
					return fmt.Errorf("%s lists it: %v", harness.Name(n), m.State)
				}
				return nil
			})
		}
	})
}

// Who runs is not kept out of a full table by those who ran.
func TestFullTableMakesRoom(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		edit := func(c *gossip.Config) {
			c.MaxMembers = 4
			c.GossipToTheDead = 200 * time.Millisecond
		}
		nodes := harness.Cluster(t, 4, edit)
		if err := nodes[3].Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := nodes[3].Close(); err != nil {
			t.Fatal(err)
		}
		for _, n := range nodes[:3] {
			harness.Eventually(t, func() error { return harness.WantState(n, "n4", membership.Left) })
		}
		c := harness.Quick("n5")
		edit(&c)
		newcomer := harness.Start(t, c)
		harness.Eventually(t, func() error { // until the engines have forgotten n4
			_, err := newcomer.Join(t.Context(), harness.SeedOf(nodes[0]))
			if err == nil {
				err = harness.WantState(nodes[0], "n5", membership.Alive)
			}
			return err
		})
		for _, n := range nodes[:3] {
			harness.Eventually(t, func() error { return harness.WantState(n, "n5", membership.Alive) })
		}
	})
}
