package sessions

import (
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/sessions/session"
)

// All of three servers and four ephemeral workers crash. n3 owns the sessions and stays down.
func TestRestartBesideNewWorkers(t *testing.T) {
	const sessions = 60
	for name, c := range map[string]struct {
		back     []string
		releases bool
	}{
		"most servers and new workers":    {[]string{"n1", "n2", "worker5", "worker6"}, true},
		"one server and new workers":      {[]string{"n1", "worker5", "worker6", "worker7", "worker8"}, false},
		"a new server and new workers":    {[]string{"n1", "new", "worker5", "worker6"}, false},
		"too few of its former size":      {[]string{"n1", "n2", "worker5"}, false},
		"one server and the same workers": {[]string{"n1", "worker1", "worker2", "worker3"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := newClusterWith(3, testConfig, t.TempDir())
				defer cluster.end()
				for _, worker := range []string{"worker1", "worker2", "worker3", "worker4"} {
					cluster.start(worker)
				}
				openMany(t, cluster.nodes["n3"], sessions, time.Hour)
				time.Sleep(2 * time.Second)
				cluster.end()
				for _, name := range c.back {
					cluster.start(name)
				}
				time.Sleep(time.Minute)
				if released := len(cluster.released(session.Lost)); (released > 0) != c.releases {
					t.Errorf("%d sessions were released", released)
				}
			})
		})
	}
}
