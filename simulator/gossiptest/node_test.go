package gossiptest_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
)

// nodes is a cluster of five gossip.Nodes, of which the last publishes the service web.
type nodes struct {
	t *testing.T
	*gossiptest.Network
	node [5]*gossip.Node
}

func startNodes(t *testing.T, n *gossiptest.Network) *nodes {
	c := &nodes{t: t, Network: n}
	for i := range c.node {
		c.start(i)
		c.join(i)
	}
	c.post(4, "web")
	time.Sleep(40 * time.Second)
	return c
}

func (c *nodes) host(i int) *gossiptest.Host { return c.Host(fmt.Sprintf("10.0.0.%d:7946", i+1)) }

func (c *nodes) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *nodes) start(i int) {
	cfg := gossip.LAN()
	cfg.Name, cfg.Transport = fmt.Sprint("n", i), c.host(i).Transport()
	node, err := gossip.Start(c.t.Context(), cfg)
	c.must(err)
	c.t.Cleanup(func() { _ = node.Close() })
	c.node[i] = node
}

func (c *nodes) join(i int) {
	_, err := c.node[i].Join(c.t.Context(), []string{c.host(0).Addr()})
	c.must(err)
}

func (c *nodes) post(i int, name string) {
	c.must(c.node[i].PostService(gossip.Service{Name: name, Port: 80, State: gossip.ServicePassing}))
}

func (c *nodes) resume(i int, checkpoint []byte) {
	c.start(i)
	_, err := c.node[i].Resume(checkpoint, gossip.ResumeOptions{})
	c.must(err)
}

func (c *nodes) powerOff(i int) {
	c.host(i).PowerOff()
	_ = c.node[i].Close()
}

func TestRestartedNodeListsAFailedMembersServices(t *testing.T) {
	t.Parallel()
	for name, rejoin := range map[string]func(*nodes){
		"joins":                func(c *nodes) { c.join(1) },
		"joins with a service": func(c *nodes) { c.post(1, "db"); c.join(1) },
		"joins under loss":     func(c *nodes) { c.post(1, "db"); c.SetLoss(0.1); c.join(1) },
		"is found by a peer": func(c *nodes) {
			_, err := c.node[0].Join(c.t.Context(), []string{c.host(1).Addr()})
			c.must(err)
		},
	} {
		for seed := range uint64(5) {
			t.Run(fmt.Sprint(name, ", seed ", seed), func(t *testing.T) {
				if seed > 0 {
					testtier.System(t)
				}
				gossiptest.Run(t, seed, func(t *testing.T, n *gossiptest.Network) {
					c := startNodes(t, n)
					c.powerOff(4)
					time.Sleep(15 * time.Second)
					c.must(c.node[1].Leave(t.Context()))
					c.must(c.node[1].Close())
					c.resume(1, c.node[1].Checkpoint())
					rejoin(c)
					took, ok := n.Await(20*time.Second, func() bool { return !c.node[1].Services().Incomplete() })
					if web := c.node[1].Services().Of("web"); !ok || len(web) != 1 {
						t.Errorf("%s: after %v, complete is %v with %d instances", name, took, ok, len(web))
					}
				})
			})
		}
	}
}

func TestLastStateOfAFailedMemberCrossesAHealedPartition(t *testing.T) {
	t.Parallel()
	gossiptest.Run(t, 1, func(t *testing.T, n *gossiptest.Network) {
		c := startNodes(t, n)
		n.Partition(c.host(1))
		c.post(4, "db")
		time.Sleep(10 * time.Second)
		c.powerOff(4)
		time.Sleep(5 * time.Minute)
		n.Heal()
		if _, ok := n.Await(time.Minute, func() bool { return c.node[1].Services().Of("db") != nil }); !ok {
			t.Error("n1 never learned of the service that n4 published during the partition")
		}
	})
}

func TestProblemsCoverMembership(t *testing.T) {
	t.Parallel()
	gossiptest.Run(t, 1, func(t *testing.T, n *gossiptest.Network) {
		c := startNodes(t, n)
		await := func(i int, code, member string) {
			matches := func(p gossip.Problem) bool { return p.Code == code && p.Args["member"] == member }
			if _, ok := n.Await(time.Minute, func() bool { return slices.ContainsFunc(c.node[i].Problems(), matches) }); !ok {
				t.Errorf("n%d has %v, want %s", i, c.node[i].Problems(), code)
			}
		}
		checkpoint := c.node[1].Checkpoint()
		n.Partition(c.host(1))
		await(0, "member_failed", "n1")
		await(1, "partitioned", "")
		c.powerOff(1)
		c.resume(1, checkpoint)
		await(1, "member_missing", "n0")
	})
}
