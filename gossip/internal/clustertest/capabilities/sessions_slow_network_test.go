package capabilities

import (
	"testing"
	"time"

	"heartbeat/gossip/internal/clustertest/harness"
)

// inSlowCluster gives n1 sessions, and then raises all round trips above the probe interval.
func inSlowCluster(t *testing.T, test func(*testing.T, *harness.CutCluster)) {
	harness.InCutCluster(t, 3, time.Minute, func(t *testing.T, c *harness.CutCluster) {
		c.Open()
		harness.NetworkOf(t).SetDelay(1100 * time.Millisecond)
		time.Sleep(10 * time.Second)
		test(t, c)
	})
}

func TestSlowHostGetsTimeForARestart(t *testing.T) {
	inSlowCluster(t, func(t *testing.T, c *harness.CutCluster) {
		_ = c.All[0].Leave(t.Context()) // the confirmation may be too late
		c.Owner.Kill()
		c.All[0].Close()
		time.Sleep(22 * time.Second)
		if got := c.Released(); got > 0 {
			t.Errorf("%d sessions were released although their host refuses connections", got)
		}
	})
}

// Local health cannot tell a pair that answers are late, because either of the two may be the slow one.
func TestSlowPairReleasesADeadHostsSessions(t *testing.T) {
	inSlowCluster(t, func(t *testing.T, c *harness.CutCluster) {
		c.Owner.PowerOff()
		c.All[0].Close()
		if _, ok := harness.NetworkOf(t).Await(3*time.Minute, func() bool { return c.Released() >= harness.CutSessions }); !ok {
			t.Errorf("%d of %d sessions were released", c.Released(), harness.CutSessions)
		}
	})
}
