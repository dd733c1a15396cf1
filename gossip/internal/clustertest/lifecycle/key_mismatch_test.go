package lifecycle

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
)

func randomKeyring(t *testing.T) *gossip.Keyring {
	key, _ := gossip.GenerateKey(256)
	ring, err := gossip.NewKeyring(key)
	if err != nil {
		t.Fatal(err)
	}
	return ring
}

func TestStartNeedsAKeyBeyondLoopback(t *testing.T) {
	links, _ := net.Interfaces()
	loopback := links[slices.IndexFunc(links, func(l net.Interface) bool { return l.Flags&net.FlagLoopback != 0 })].Name
	for name, tc := range map[string]struct {
		edit    func(*gossip.Config)
		refused bool
	}{
		"the defaults":           {func(*gossip.Config) {}, true},
		"all IPv6 addresses":     {func(c *gossip.Config) { c.Bind = "::" }, true},
		"loopback is advertised": {func(c *gossip.Config) { c.Advertise = "127.0.0.1" }, true},
		"a loopback address":     {func(c *gossip.Config) { c.Bind = "127.0.0.1" }, false},
		"the loopback interface": {func(c *gossip.Config) { c.Bind = loopback }, false},
		"a key":                  {func(c *gossip.Config) { c.Keyring = randomKeyring(t) }, false},
		"insecure":               {func(c *gossip.Config) { c.Insecure = true }, false},
	} {
		cfg := gossip.LAN()
		cfg.Port = 0
		tc.edit(&cfg)
		node, err := gossip.Start(t.Context(), cfg)
		if err == nil {
			node.Close()
		}
		if (err != nil) != tc.refused || strings.Contains(fmt.Sprint(err), "Config.Insecure") != tc.refused {
			t.Errorf("%s: Start returned %v", name, err)
		}
	}
}

// The first host of a cluster without a key returns with one that it has generated.
func TestLoneNodeReportsPlaintextPeers(t *testing.T) {
	t.Parallel()
	reports := func(n *gossip.Node) bool {
		return slices.ContainsFunc(n.Problems(), func(p gossip.Problem) bool { return p.Code == "plaintext_peers" })
	}
	for _, size := range []int{2, 5} {
		for _, crash := range []bool{false, true} {
			gossiptest.Run(t, 1, func(t *testing.T, network *gossiptest.Network) {
				f := harness.NewFleet(t, network, size, nil)
				f.Converge()
				for _, n := range f.Nodes[1:] {
					n.SetSeeds([]string{harness.FleetSeed}) // as the agent does
				}
				if !crash {
					_ = f.Nodes[0].Leave(t.Context())
				}
				f.Nodes[0].Close()
				cfg := f.Config("n1", harness.FleetSeed, false)
				cfg.Keyring = randomKeyring(t)
				first := f.StartWith(cfg)
				f.Nodes[0] = first
				if _, ok := network.Await(30*time.Second, func() bool { return reports(first) }); !ok {
					t.Fatalf("%d nodes, crash %v: the problems are %v", size, crash, first.Problems())
				}

				cfg = f.Config("keyed", "10.0.1.1:7946", false)
				cfg.Keyring = first.Keyring()
				f.Nodes = append(f.Nodes, f.StartWith(cfg))
				if _, err := f.Nodes[size].Join(t.Context(), []string{harness.FleetSeed}); err != nil || reports(first) {
					t.Errorf("after a join with the error %v, the problems are %v", err, first.Problems())
				}
			})
		}
	}
}

// A host returns with another key. The cluster reports that if it expects the host back.
func TestClusterReportsAMemberWithAnotherKey(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	reports := func(code string, nodes ...*gossip.Node) func() bool {
		return func() bool {
			return slices.ContainsFunc(nodes, func(n *gossip.Node) bool {
				return slices.ContainsFunc(n.Problems(), func(p gossip.Problem) bool { return p.Code == code })
			})
		}
	}
	for _, end := range []string{"crash", "stop", "leave", "crash of an ephemeral member"} {
		gossiptest.Run(t, 1, func(t *testing.T, network *gossiptest.Network) {
			ring := randomKeyring(t)
			f := harness.NewFleet(t, network, 5, func(c *gossip.Config) {
				c.Keyring, c.Ephemeral = ring, c.Name == "n1" && strings.Contains(end, "ephemeral")
			})
			f.Converge()
			rest := f.Nodes[1:]
			for _, n := range rest {
				n.SetSeeds([]string{harness.FleetSeed}) // as the agent does
			}
			if end == "stop" {
				f.Nodes[0].AnnounceStop()
			}
			if end == "stop" || end == "leave" {
				_ = f.Nodes[0].Leave(t.Context())
			}
			f.Nodes[0].Close()
			cfg := f.Config("n1", harness.FleetSeed, false)
			cfg.Keyring = randomKeyring(t)
			f.Nodes[0] = f.StartWith(cfg)
			expected := end == "crash" || end == "stop"
			if _, found := network.Await(time.Minute, reports("other_key", rest...)); found != expected {
				t.Fatalf("after a %s, the cluster reports the other key: %t", end, found)
			}
			if !expected {
				return
			}
			f.Nodes[0].Close()
			if _, gone := network.Await(time.Minute, func() bool { return !reports("other_key", rest...)() }); !gone {
				t.Errorf("after a %s, the report outlasts the other host", end)
			}
		})
	}

	// The first member tests those that have stopped. Here it is ephemeral, and goes.
	gossiptest.Run(t, 1, func(t *testing.T, network *gossiptest.Network) {
		ring := randomKeyring(t)
		f := harness.NewFleet(t, network, 4, func(c *gossip.Config) { c.Keyring, c.Ephemeral = ring, c.Name == "n1" })
		f.Converge()
		for _, n := range []*gossip.Node{f.Nodes[3], f.Nodes[0]} {
			n.AnnounceStop()
			_ = n.Leave(t.Context())
			n.Close()
			time.Sleep(2 * time.Minute)
		}
		cfg := f.Config("n4", "10.0.0.4:7946", false)
		cfg.Keyring = randomKeyring(t)
		f.Nodes[3] = f.StartWith(cfg)
		if _, found := network.Await(time.Minute, reports("other_key", f.Nodes[1:3]...)); !found {
			t.Error("nobody has taken over the tests")
		}
	})

	gossiptest.Run(t, 1, func(t *testing.T, network *gossiptest.Network) {
		ring := randomKeyring(t)
		f := harness.NewFleet(t, network, 2, func(c *gossip.Config) { c.Keyring = ring })
		f.Converge()
		cfg := f.Config("stranger", "10.0.1.1:7946", false)
		cfg.Keyring = randomKeyring(t)
		stranger := f.StartWith(cfg)
		defer stranger.Close()
		go stranger.JoinUntil(t.Context(), []string{harness.FleetSeed}, nil)
		if _, found := network.Await(time.Minute, reports("other_key", f.Nodes...)); found {
			t.Error("a stranger has alarmed a healthy cluster")
		}
	})
}

// A node that has restarted alone lists no former member, and its join has not succeeded.
func TestLoneNodeReportsAMissingMemberWithAnotherKey(t *testing.T) {
	t.Parallel()
	gossiptest.Run(t, 1, func(t *testing.T, network *gossiptest.Network) {
		ring := randomKeyring(t)
		r := harness.NewRestartsWith(t, network, 2, harness.Settled, func(c *gossip.Config) { c.Keyring = ring })
		r.ShutDown(1)
		time.Sleep(10 * time.Second)
		r.Stop(0)
		cfg := r.Config("n1", harness.HostAddr(0), false)
		cfg.Keyring = randomKeyring(t)
		r.Nodes = append(r.Nodes, r.StartWith(cfg))
		r.Run(1)
		namesIt := func(p gossip.Problem) bool { return p.Code == "other_key" && p.Args["member"] == "n1" }
		if _, found := network.Await(time.Minute, func() bool { return slices.ContainsFunc(r.All[1].Problems(), namesIt) }); !found {
			t.Errorf("the problems are %v", r.All[1].Problems())
		}
	})
}
