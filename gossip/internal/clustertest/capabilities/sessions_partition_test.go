package capabilities

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/membership"
	"heartbeat/simulator/testtier"
)

// inHalves runs a test on four nodes, of which n1 and n4 own sessions. Their IDs begin with the owner's name.
func inHalves(t *testing.T, age time.Duration, test func(*testing.T, *harness.CutCluster)) {
	harness.InCutCluster(t, 4, age, func(t *testing.T, c *harness.CutCluster) {
		for i := range harness.CutSessions {
			for _, n := range []*gossip.Node{c.All[0], c.All[3]} {
				if _, err := n.OpenSession(gossip.Session{ID: fmt.Sprint(harness.Name(n), "-", i), TTL: time.Hour}); err != nil {
					t.Fatal(err)
				}
			}
		}
		time.Sleep(5 * time.Second)
		test(t, c)
	})
}

func pendingOn(nodes []*gossip.Node) (releases int) {
	for _, n := range nodes {
		releases += n.Sessions().Stats().Pending
	}
	return releases
}

func TestOnlyOneOfTwoEqualHalvesReleases(t *testing.T) {
	for i, age := range []time.Duration{2 * time.Second, time.Minute} {
		t.Run(fmt.Sprint("a cluster of ", age), func(t *testing.T) {
			if i > 0 {
				testtier.System(t)
			}
			inHalves(t, age, testEqualSplit)
		})
	}
}

func testEqualSplit(t *testing.T, c *harness.CutCluster) {
	network := harness.NetworkOf(t)
	network.Partition(network.HostOf(c.All[0]), network.HostOf(c.All[1]))
	time.Sleep(5 * time.Minute)
	if first, second := pendingOn(c.All[:2]), pendingOn(c.All[2:]); first == 0 || second > 0 {
		t.Errorf("n1's half has queued %d releases, and the other half %d", first, second)
	}
	network.Heal()
	time.Sleep(time.Minute)
	if open := len(c.All[0].Sessions().All()); open != harness.CutSessions {
		t.Errorf("n1 has %d of its %d sessions after the repair", open, harness.CutSessions)
	}
}

func TestHalfThatLosesTheTieWaitsForAnOperator(t *testing.T) {
	inHalves(t, time.Minute, func(t *testing.T, c *harness.CutCluster) {
		for _, n := range c.All[:2] {
			harness.NetworkOf(t).HostOf(n).PowerOff()
			n.Close()
		}
		time.Sleep(12 * time.Minute)
		waiting := slices.ContainsFunc(c.All[2].Problems(), func(p gossip.Problem) bool { return p.Code == "partitioned" })
		if got := pendingOn(c.All[2:]); got > 0 || !waiting {
			t.Errorf("%d releases are queued without an operator, and the problems are %v", got, c.All[2].Problems())
		}
		if err := c.All[2].ForceLeave(t.Context(), "n2", false); err != nil {
			t.Fatal(err)
		}
		time.Sleep(45 * time.Second)
		if got := pendingOn(c.All[2:]); got != harness.CutSessions { // one of any two replicas has survived
			t.Errorf("%d of %d sessions were released", got, harness.CutSessions)
		}
	})
}

// The owner's verdict precedes the split, and its grace ends before the smaller side suspects anybody.
func TestSideThatHasNotNoticedASplitReleasesNothing(t *testing.T) {
	harness.InCutCluster(t, 7, time.Minute, func(t *testing.T, c *harness.CutCluster) {
		c.Open()
		c.Owner.PowerOff()
		c.All[0].Close()
		var owner membership.Member
		for range 200 {
			if owner, _ = c.All[1].View().Member("n1"); owner.State == membership.Failed {
				break
			}
			time.Sleep(100 * time.Millisecond)
		}
		time.Sleep(time.Until(owner.Since.Add(harness.ConfigOf(c.All[1]).SessionGrace - time.Second)))
		network := harness.NetworkOf(t)
		network.Partition(network.HostOf(c.All[1]), network.HostOf(c.All[2]))
		time.Sleep(4 * time.Second)
		if smaller, larger := pendingOn(c.All[1:3]), pendingOn(c.All[3:]); smaller > 0 || larger == 0 {
			t.Errorf("the smaller side has queued %d releases, and the larger one %d", smaller, larger)
		}
		network.Heal()
		time.Sleep(2 * time.Minute)
		if got := c.Released(); got < harness.CutSessions {
			t.Errorf("%d of %d sessions were released after the repair", got, harness.CutSessions)
		}
	})
}
