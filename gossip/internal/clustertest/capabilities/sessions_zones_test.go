package capabilities

import (
	"fmt"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/internal/sessions"
	"heartbeat/simulator/gossiptest"
)

func TestSessionsOfALostZoneAreReleased(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestartsWith(t, net, 7, time.Minute, func(c *gossip.Config) {
			c.Tags = map[string]string{"zone": fmt.Sprint(c.Name > "n4")}
		})
		const count = 200
		for i := range count {
			if _, err := r.All[6].OpenSession(gossip.Session{ID: fmt.Sprint("u", i), TTL: time.Hour}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Second)
		r.Crash(4, 5, 6)
		time.Sleep(time.Minute)
		pending := 0
		for _, n := range r.All[:4] {
			pending += n.Component(sessions.Name).(*sessions.Manager).Stats().Pending
		}
		if pending != count {
			t.Errorf("%d of %d sessions were released", pending, count)
		}
	})
}
