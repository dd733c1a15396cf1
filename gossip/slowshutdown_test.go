package gossip_test

import (
	"fmt"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/simulator/gossiptest"
)

// Only n3 has heard n2 leave, and too long before its own stop to count that as a joint one.
func TestAgentsThatStoppedOneByOneSoonHaveAMajority(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := newRestarts(t, net, 3, settled)
		for host := range 3 {
			r.stop(host)
			time.Sleep(3 * time.Second)
		}
		r.run(0, 2)
		r.awaitDeciding(10*time.Second, 0, 2)
	})
}

// The others learn of n2's leave within seconds, while its host is still booting.
func TestHostThatBootsLateAfterASlowShutdownKeepsItsSessions(t *testing.T) {
	files := t.TempDir()
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := restartsOf(newFleet(t, net, 0, nil))
		r.all, r.saved = make([]*gossip.Node, 5), make([]savedRun, 5)
		r.seeds, r.sessionDir = []string{hostAddr(0), hostAddr(3)}, files
		r.run(0, 1, 2, 3, 4)
		time.Sleep(settled)
		var ids []string
		for i := range 20 {
			ids = append(ids, fmt.Sprint("client", i))
			if _, err := r.all[1].OpenSession(gossip.Session{ID: ids[i], TTL: time.Hour}); err != nil {
				t.Fatal(err)
			}
		}
		for host := range 5 {
			time.Sleep(4 * time.Second)
			r.stop(host)
		}
		net.Host(hostAddr(1)).PowerOff()
		r.run(0, 2, 3, 4)
		time.Sleep(25 * time.Second)
		r.run(1)
		time.Sleep(10 * time.Second)
		if lost, err := r.all[1].KeepAliveSessions(ids, nil); len(lost) > 0 || err != nil {
			t.Errorf("n2 has lost %d of %d sessions: %v", len(lost), len(ids), err)
		}
	})
}
