package gossip

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip/internal/sessions/session"
	"heartbeat/simulator/gossiptest"
)

const cutSessions = 200

// cutCluster is a cluster whose first node owns all sessions.
type cutCluster struct {
	t     *testing.T
	all   []*Node
	owner *gossiptest.Host
}

// inCutClusters runs a test in clusters where failure detection finds a cut link soon, and late.
func inCutClusters(t *testing.T, test func(*testing.T, *cutCluster)) {
	for _, size := range []int{3, 12} {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) { inCutCluster(t, size, time.Minute, test) })
	}
}

func inCutCluster(t *testing.T, size int, age time.Duration, test func(*testing.T, *cutCluster)) {
	inVirtualTime(t, func(t *testing.T) {
		c := &cutCluster{t: t, all: make([]*Node, size)}
		for i := size - 1; i >= 0; i-- {
			c.owner = c.start(i, size-1)
		}
		time.Sleep(age)
		test(t, c)
	})
}

func (c *cutCluster) start(i, seed int) *gossiptest.Host {
	cfg := LAN()
	cfg.Name, cfg.Bind = fmt.Sprint("n", i+1), fmt.Sprint("10.0.0.", i+1)
	c.all[i] = start(c.t, cfg)
	if i != seed {
		if _, err := c.all[i].Join(c.t.Context(), seedOf(c.all[seed])); err != nil {
			c.t.Fatal(err)
		}
	}
	return networkOf(c.t).hostOf(c.all[i])
}

// cutOwnerFrom cuts the owner's links to those nodes, as far as the cluster has them.
func (c *cutCluster) cutOwnerFrom(nodes ...int) {
	network := networkOf(c.t)
	for i, n := range c.all {
		if slices.Contains(nodes, i) {
			network.Cut(c.owner, network.hostOf(n))
		}
	}
}

func (c *cutCluster) open() {
	for i := range cutSessions {
		if _, err := c.all[0].sessions().Open(session.Session{ID: fmt.Sprint(i), TTL: time.Hour}); err != nil {
			c.t.Fatal(err)
		}
	}
	time.Sleep(time.Second)
}

func (c *cutCluster) released() (sessions int) {
	for _, n := range c.all[1:] {
		sessions += n.sessions().Stats().Pending
	}
	return sessions
}

func TestRestartBesideACutLinkReleasesNoSession(t *testing.T) {
	inCutClusters(t, func(t *testing.T, c *cutCluster) {
		c.open()
		c.cutOwnerFrom(1, 3, 5)
		c.owner.Kill() // the host refuses connections
		c.all[0].Close()
		time.Sleep(25 * time.Second)
		c.start(0, 2)
		time.Sleep(time.Minute)
		if open := len(c.all[0].sessions().All()); open != cutSessions || c.released() > 0 {
			t.Errorf("%d of %d sessions are open, and %d were released", open, cutSessions, c.released())
		}
	})
}

// The owner dies before it has found a relay.
func TestReplicaBehindACutLinkReleasesNoClosedSession(t *testing.T) {
	inCutClusters(t, func(t *testing.T, c *cutCluster) {
		c.open()
		c.cutOwnerFrom(1)
		for i := range cutSessions / 2 {
			c.all[0].sessions().Close(fmt.Sprint(i))
		}
		time.Sleep(time.Second)
		c.owner.PowerOff() // the host is silent
		c.all[0].Close()
		time.Sleep(25 * time.Second)
		if got := c.released(); got != cutSessions/2 {
			t.Errorf("%d sessions were released, want %d", got, cutSessions/2)
		}
	})
}

func TestSessionsAreReplicatedAroundACutLink(t *testing.T) {
	inCutClusters(t, func(t *testing.T, c *cutCluster) {
		c.cutOwnerFrom(1)
		c.open()
		time.Sleep(5 * time.Second)
		if unsafe := c.all[0].sessions().Stats().Unsafe; unsafe > 0 {
			t.Errorf("%d shards lack a replica", unsafe)
		}
	})
}

// Some shards have both replicas behind cuts that failure detection has not found yet.
func TestSessionsAreReplicatedAroundFreshCutLinks(t *testing.T) {
	inCutCluster(t, 12, time.Minute, func(t *testing.T, c *cutCluster) {
		c.cutOwnerFrom(1, 2, 3)
		c.open()
		time.Sleep(time.Second)
		c.owner.PowerOff()
		c.all[0].Close()
		time.Sleep(time.Minute)
		if got := c.released(); got != cutSessions {
			t.Errorf("%d of %d sessions were released", got, cutSessions)
		}
	})
}

// In a new cluster, a node that loses all others does not report that it is isolated.
func TestLoneReplicaReleasesNoSession(t *testing.T) {
	inCutCluster(t, 3, 5*time.Second, func(t *testing.T, c *cutCluster) {
		c.open()
		c.cutOwnerFrom(1)
		if err := c.all[2].Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.all[2].Close()
		time.Sleep(2 * time.Minute)
		if got := c.released(); got > 0 {
			t.Errorf("%d sessions of a running owner were released", got)
		}
	})
}

// The only member that reaches the owner's host rejoins while the owner is suspect, and so does not learn its address.
func TestRestartedWitnessBesideACutLinkReleasesNoSession(t *testing.T) {
	inCutCluster(t, 3, time.Minute, func(t *testing.T, c *cutCluster) {
		c.open()
		c.cutOwnerFrom(1)
		time.Sleep(10 * time.Second)
		c.owner.Kill()
		c.all[0].Close()
		time.Sleep(3 * time.Second)
		c.all[2].Close()
		c.start(2, 1)
		time.Sleep(25 * time.Second)
		if got := c.released(); got > 0 {
			t.Errorf("%d sessions were released within 30 s", got)
		}
		time.Sleep(time.Minute)
		if got := c.released(); got != cutSessions {
			t.Errorf("%d of %d sessions were released in the end", got, cutSessions)
		}
	})
}
