package gossip_test

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/simulator/gossiptest"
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
				f := newFleet(t, network, size, nil)
				f.converge()
				for _, n := range f.nodes[1:] {
					n.SetSeeds([]string{fleetSeed}) // as the agent does
				}
				if !crash {
					_ = f.nodes[0].Leave(t.Context())
				}
				f.nodes[0].Close()
				cfg := f.config("n1", fleetSeed, false)
				cfg.Keyring = randomKeyring(t)
				first := f.startWith(cfg)
				f.nodes[0] = first
				if _, ok := network.Await(30*time.Second, func() bool { return reports(first) }); !ok {
					t.Fatalf("%d nodes, crash %v: the problems are %v", size, crash, first.Problems())
				}

				cfg = f.config("keyed", "10.0.1.1:7946", false)
				cfg.Keyring = first.Keyring()
				f.nodes = append(f.nodes, f.startWith(cfg))
				if _, err := f.nodes[size].Join(t.Context(), []string{fleetSeed}); err != nil || reports(first) {
					t.Errorf("after a join with the error %v, the problems are %v", err, first.Problems())
				}
			})
		}
	}
}

// A host returns with another key. The cluster reports that if it expects the host back.
func TestClusterReportsAMemberWithAnotherKey(t *testing.T) {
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
			f := newFleet(t, network, 5, func(c *gossip.Config) {
				c.Keyring, c.Ephemeral = ring, c.Name == "n1" && strings.Contains(end, "ephemeral")
			})
			f.converge()
			rest := f.nodes[1:]
			for _, n := range rest {
				n.SetSeeds([]string{fleetSeed}) // as the agent does
			}
			if end == "stop" {
				f.nodes[0].AnnounceStop()
			}
			if end == "stop" || end == "leave" {
				_ = f.nodes[0].Leave(t.Context())
			}
			f.nodes[0].Close()
			cfg := f.config("n1", fleetSeed, false)
			cfg.Keyring = randomKeyring(t)
			f.nodes[0] = f.startWith(cfg)
			expected := end == "crash" || end == "stop"
			if _, found := network.Await(time.Minute, reports("other_key", rest...)); found != expected {
				t.Fatalf("after a %s, the cluster reports the other key: %t", end, found)
			}
			if !expected {
				return
			}
			f.nodes[0].Close()
			if _, gone := network.Await(time.Minute, func() bool { return !reports("other_key", rest...)() }); !gone {
				t.Errorf("after a %s, the report outlasts the other host", end)
			}
		})
	}

	// The first member tests those that have stopped. Here it is ephemeral, and goes.
	gossiptest.Run(t, 1, func(t *testing.T, network *gossiptest.Network) {
		ring := randomKeyring(t)
		f := newFleet(t, network, 4, func(c *gossip.Config) { c.Keyring, c.Ephemeral = ring, c.Name == "n1" })
		f.converge()
		for _, n := range []*gossip.Node{f.nodes[3], f.nodes[0]} {
			n.AnnounceStop()
			_ = n.Leave(t.Context())
			n.Close()
			time.Sleep(2 * time.Minute)
		}
		cfg := f.config("n4", "10.0.0.4:7946", false)
		cfg.Keyring = randomKeyring(t)
		f.nodes[3] = f.startWith(cfg)
		if _, found := network.Await(time.Minute, reports("other_key", f.nodes[1:3]...)); !found {
			t.Error("nobody has taken over the tests")
		}
	})

	gossiptest.Run(t, 1, func(t *testing.T, network *gossiptest.Network) {
		ring := randomKeyring(t)
		f := newFleet(t, network, 2, func(c *gossip.Config) { c.Keyring = ring })
		f.converge()
		cfg := f.config("stranger", "10.0.1.1:7946", false)
		cfg.Keyring = randomKeyring(t)
		stranger := f.startWith(cfg)
		defer stranger.Close()
		go stranger.JoinUntil(t.Context(), []string{fleetSeed}, nil)
		if _, found := network.Await(time.Minute, reports("other_key", f.nodes...)); found {
			t.Error("a stranger has alarmed a healthy cluster")
		}
	})
}

// A node that has restarted alone lists no former member, and its join has not succeeded.
func TestLoneNodeReportsAMissingMemberWithAnotherKey(t *testing.T) {
	t.Parallel()
	gossiptest.Run(t, 1, func(t *testing.T, network *gossiptest.Network) {
		ring := randomKeyring(t)
		r := newRestartsWith(t, network, 2, settled, func(c *gossip.Config) { c.Keyring = ring })
		r.shutDown(1)
		time.Sleep(10 * time.Second)
		r.stop(0)
		cfg := r.config("n1", hostAddr(0), false)
		cfg.Keyring = randomKeyring(t)
		r.nodes = append(r.nodes, r.startWith(cfg))
		r.run(1)
		namesIt := func(p gossip.Problem) bool { return p.Code == "other_key" && p.Args["member"] == "n1" }
		if _, found := network.Await(time.Minute, func() bool { return slices.ContainsFunc(r.all[1].Problems(), namesIt) }); !found {
			t.Errorf("the problems are %v", r.all[1].Problems())
		}
	})
}
