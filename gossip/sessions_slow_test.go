package gossip

import (
	"testing"
	"time"
)

// inSlowCluster gives n1 sessions, and then raises all round trips above the probe interval.
func inSlowCluster(t *testing.T, test func(*testing.T, *cutCluster)) {
	inCutCluster(t, 3, time.Minute, func(t *testing.T, c *cutCluster) {
		c.open()
		networkOf(t).SetDelay(1100 * time.Millisecond)
		time.Sleep(10 * time.Second)
		test(t, c)
	})
}

func TestSlowHostGetsTimeForARestart(t *testing.T) {
	inSlowCluster(t, func(t *testing.T, c *cutCluster) {
		_ = c.all[0].Leave(t.Context()) // the confirmation may be too late
		c.owner.Kill()
		c.all[0].Close()
		time.Sleep(22 * time.Second)
		if got := c.released(); got > 0 {
			t.Errorf("%d sessions were released although their host refuses connections", got)
		}
	})
}

// Local health cannot tell a pair that answers are late, because either of the two may be the slow one.
func TestSlowPairReleasesADeadHostsSessions(t *testing.T) {
	inSlowCluster(t, func(t *testing.T, c *cutCluster) {
		c.owner.PowerOff()
		c.all[0].Close()
		if _, ok := networkOf(t).Await(3*time.Minute, func() bool { return c.released() >= cutSessions }); !ok {
			t.Errorf("%d of %d sessions were released", c.released(), cutSessions)
		}
	})
}
