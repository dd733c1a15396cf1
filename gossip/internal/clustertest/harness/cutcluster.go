package harness

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/sessions/session"
	"heartbeat/simulator/gossiptest"
)

// CutSessions is the number of sessions that CutCluster.Open opens.
const CutSessions = 200

// CutCluster is a cluster whose first node owns all sessions.
type CutCluster struct {
	t     *testing.T
	All   []*gossip.Node
	Owner *gossiptest.Host
}

// InCutCluster runs a test in virtual time, with a cluster of that size and age.
func InCutCluster(t *testing.T, size int, age time.Duration, test func(*testing.T, *CutCluster)) {
	InVirtualTime(t, func(t *testing.T) {
		c := &CutCluster{t: t, All: make([]*gossip.Node, size)}
		for i := size - 1; i >= 0; i-- {
			c.Owner = c.Start(i, size-1)
		}
		time.Sleep(age)
		test(t, c)
	})
}

func (c *CutCluster) Start(i, seed int) *gossiptest.Host {
	cfg := gossip.LAN()
	cfg.Name, cfg.Bind = fmt.Sprint("n", i+1), fmt.Sprint("10.0.0.", i+1)
	c.All[i] = Start(c.t, cfg)
	if i != seed {
		if _, err := c.All[i].Join(c.t.Context(), SeedOf(c.All[seed])); err != nil {
			c.t.Fatal(err)
		}
	}
	return NetworkOf(c.t).HostOf(c.All[i])
}

// CutOwnerFrom cuts the owner's links to those nodes, as far as the cluster has them.
func (c *CutCluster) CutOwnerFrom(nodes ...int) {
	network := NetworkOf(c.t)
	for i, n := range c.All {
		if slices.Contains(nodes, i) {
			network.Cut(c.Owner, network.HostOf(n))
		}
	}
}

func (c *CutCluster) Open() {
	for i := range CutSessions {
		if _, err := c.All[0].Sessions().Open(session.Session{ID: fmt.Sprint(i), TTL: time.Hour}); err != nil {
			c.t.Fatal(err)
		}
	}
	time.Sleep(time.Second)
}

func (c *CutCluster) Released() (sessions int) {
	for _, n := range c.All[1:] {
		sessions += n.Sessions().Stats().Pending
	}
	return sessions
}
