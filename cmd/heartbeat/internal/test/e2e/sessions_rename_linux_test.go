//go:build system

package e2e

import (
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

func TestSessionsAreReleasedAfterAllHostsAreRenamed(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	c := newSessionCluster(t, 3)
	c.open(c.agents[0], 20, time.Hour)
	c.stop(c.agents...)
	for _, a := range c.agents {
		a.set("NODE_NAME=renamed-" + a.name)
		a.start()
	}
	c.releasers()
	c.awaitReleased(20)
}
