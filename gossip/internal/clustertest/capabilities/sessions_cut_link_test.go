package capabilities

import (
	"fmt"
	"testing"
	"time"

	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/simulator/testtier"
)

// inCutClusters runs a test in clusters where failure detection finds a cut link soon, and late.
func inCutClusters(t *testing.T, test func(*testing.T, *harness.CutCluster)) {
	for _, size := range []int{3, 12} {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) { harness.InCutCluster(t, size, time.Minute, test) })
	}
}

func TestRestartBesideACutLinkReleasesNoSession(t *testing.T) {
	inCutClusters(t, func(t *testing.T, c *harness.CutCluster) {
		c.Open()
		c.CutOwnerFrom(1, 3, 5)
		c.Owner.Kill() // the host refuses connections
		c.All[0].Close()
		time.Sleep(25 * time.Second)
		c.Start(0, 2)
		time.Sleep(time.Minute)
		if open := len(c.All[0].Sessions().All()); open != harness.CutSessions || c.Released() > 0 {
			t.Errorf("%d of %d sessions are open, and %d were released", open, harness.CutSessions, c.Released())
		}
	})
}

// The owner dies before it has found a relay.
func TestReplicaBehindACutLinkReleasesNoClosedSession(t *testing.T) {
	inCutClusters(t, func(t *testing.T, c *harness.CutCluster) {
		c.Open()
		c.CutOwnerFrom(1)
		for i := range harness.CutSessions / 2 {
			c.All[0].Sessions().Close(fmt.Sprint(i))
		}
		time.Sleep(time.Second)
		c.Owner.PowerOff() // the host is silent
		c.All[0].Close()
		time.Sleep(25 * time.Second)
		if got := c.Released(); got != harness.CutSessions/2 {
			t.Errorf("%d sessions were released, want %d", got, harness.CutSessions/2)
		}
	})
}

func TestSessionsAreReplicatedAroundACutLink(t *testing.T) {
	inCutClusters(t, func(t *testing.T, c *harness.CutCluster) {
		c.CutOwnerFrom(1)
		c.Open()
		time.Sleep(5 * time.Second)
		if unsafe := c.All[0].Sessions().Stats().Unsafe; unsafe > 0 {
			t.Errorf("%d shards lack a replica", unsafe)
		}
	})
}

// Some shards have both replicas behind cuts that failure detection has not found yet.
func TestSessionsAreReplicatedAroundFreshCutLinks(t *testing.T) {
	testtier.System(t)
	harness.InCutCluster(t, 12, time.Minute, func(t *testing.T, c *harness.CutCluster) {
		c.CutOwnerFrom(1, 2, 3)
		c.Open()
		time.Sleep(time.Second)
		c.Owner.PowerOff()
		c.All[0].Close()
		time.Sleep(time.Minute)
		if got := c.Released(); got != harness.CutSessions {
			t.Errorf("%d of %d sessions were released", got, harness.CutSessions)
		}
	})
}

// In a new cluster, a node that loses all others does not report that it is isolated.
func TestLoneReplicaReleasesNoSession(t *testing.T) {
	harness.InCutCluster(t, 3, 5*time.Second, func(t *testing.T, c *harness.CutCluster) {
		c.Open()
		c.CutOwnerFrom(1)
		if err := c.All[2].Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.All[2].Close()
		time.Sleep(2 * time.Minute)
		if got := c.Released(); got > 0 {
			t.Errorf("%d sessions of a running owner were released", got)
		}
	})
}

// The only member that reaches the owner's host rejoins while the owner is suspect, and so does not learn its address.
func TestRestartedWitnessBesideACutLinkReleasesNoSession(t *testing.T) {
	harness.InCutCluster(t, 3, time.Minute, func(t *testing.T, c *harness.CutCluster) {
		c.Open()
		c.CutOwnerFrom(1)
		time.Sleep(10 * time.Second)
		c.Owner.Kill()
		c.All[0].Close()
		time.Sleep(3 * time.Second)
		c.All[2].Close()
		c.Start(2, 1)
		time.Sleep(25 * time.Second)
		if got := c.Released(); got > 0 {
			t.Errorf("%d sessions were released within 30 s", got)
		}
		time.Sleep(time.Minute)
		if got := c.Released(); got != harness.CutSessions {
			t.Errorf("%d of %d sessions were released in the end", got, harness.CutSessions)
		}
	})
}
