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
	for name, boot := range map[string]lateBoot{
		"the others start together": {probeInterval: time.Second, late: 42 * time.Second},
		"n1 starts long before":     {probeInterval: time.Second, early: time.Minute, late: 30 * time.Second},
		"the probe interval of wan": {probeInterval: gossip.WAN().ProbeInterval, late: 2 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			files := t.TempDir()
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) { boot.test(t, net, files) })
		})
	}
}

// lateBoot says how long before the other hosts n1 starts, and how long after them n2 does.
type lateBoot struct{ probeInterval, early, late time.Duration }

func (b lateBoot) test(t *testing.T, net *gossiptest.Network, files string) {
	r := restartsOf(newFleet(t, net, 0, func(c *gossip.Config) { c.ProbeInterval = b.probeInterval }))
	r.all, r.saved = make([]*gossip.Node, 5), make([]savedRun, 5)
	r.seeds, r.sessionDir = []string{hostAddr(0), hostAddr(3)}, files
	r.run(0, 1, 2, 3, 4)
	time.Sleep(settled * (b.probeInterval / time.Second))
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
	r.run(0)
	time.Sleep(b.early)
	r.run(2, 3, 4)
	time.Sleep(b.late)
	r.run(1)
	time.Sleep(10 * time.Second)
	if renewal, err := r.all[1].RenewSessions(ids, nil); len(renewal.Unknown) > 0 || err != nil {
		t.Errorf("n2 has lost %d of %d sessions: %v", len(renewal.Unknown), len(ids), err)
	}
}
