package capabilities

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
	"heartbeat/simulator/engine/virtual/fabric"
	"heartbeat/simulator/testtier"
)

func noUDP(blocked func(from, to int) bool) harness.Filter {
	return func(from, to int, proto fabric.Proto) fabric.Link {
		return fabric.Link{Cut: proto == fabric.UDP && blocked(from, to)}
	}
}

func everywhere(int, int) bool { return true }

func TestClusterWorksWithoutUDP(t *testing.T) {
	testtier.System(t)
	sealed := func(cfg *gossip.Config) {
		cfg.Cluster, cfg.Compression = "shop", true
		cfg.Keyring, _ = gossip.NewKeyring(strings.Repeat("A", 43) + "=")
	}
	for _, tc := range []struct {
		name      string
		size      int
		blocked   func(from, to int) bool
		configure func(*gossip.Config)
	}{
		{"anywhere", 3, everywhere, nil},
		{"with a key and compression", 10, everywhere, sealed},
		{"to one node", 6, func(_, to int) bool { return to == 2 }, nil},
		{"from one node", 6, func(from, _ int) bool { return from == 2 }, nil},
		{"between two zones", 6, func(from, to int) bool { return from%2 != to%2 }, nil},
	} {
		harness.InFilteredCluster(t, tc.name, tc.size, tc.configure, func(t *testing.T, c *harness.Filtered) {
			c.Bootstrap()
			c.Filter(noUDP(tc.blocked))
			blocked := time.Now()
			c.Spreads(2, "draining", 15*time.Second) // before any node has noticed; one run in 25 takes 11 or 12 s
			leader := c.Lead(2, "db", 30*time.Second-time.Since(blocked))
			c.Spreads(0, "draining", 10*time.Second)
			c.AllReport(1)
			c.ReplicatesSessions(2)
			if err := leader.Context().Err(); err != nil {
				t.Errorf("the leader lost its lease: %v", err)
			}

			c.Filter(noUDP(func(int, int) bool { return false }))
			time.Sleep(20 * time.Second)
			before := c.Network.Stats().DialAttempts
			time.Sleep(10 * time.Second)
			if dials := c.Network.Stats().DialAttempts - before; dials > uint64(tc.size) { // for state exchanges
				t.Errorf("%d dials in 10 s after UDP has returned", dials)
			}
		})
	}
}

func TestLeaderKeepsItsLeaseWhenUDPIsBlocked(t *testing.T) {
	harness.InFilteredCluster(t, "4 nodes", 4, nil, func(t *testing.T, c *harness.Filtered) {
		c.Bootstrap()
		leader := c.Lead(3, "db", 10*time.Second)
		c.Filter(noUDP(everywhere))
		time.Sleep(time.Minute)
		if err := context.Cause(leader.Context()); err != nil {
			t.Errorf("the leader lost its lease: %v", err)
		}
	})
}

func TestNodeJoinsWithoutUDP(t *testing.T) {
	harness.InFilteredCluster(t, "3 nodes", 3, nil, func(t *testing.T, c *harness.Filtered) {
		c.Filter(noUDP(everywhere))
		n := c.Add()
		time.Sleep(10 * time.Second)
		c.Must(sees(n, "n2", "serving"))
		if harness.Replicator(n).Incomplete() {
			t.Error("the newcomer is not synchronized")
		}
	})
}

func TestNodeRestartsWithoutUDP(t *testing.T) {
	harness.InFilteredCluster(t, "3 nodes", 3, nil, func(t *testing.T, c *harness.Filtered) {
		c.Filter(noUDP(everywhere))
		for restart := range 4 {
			time.Sleep(12 * time.Second)
			_ = c.Nodes[2].Leave(t.Context()) // it is not confirmed without UDP
			c.Nodes[2].Close()
			c.Nodes, c.Endpoints = c.Nodes[:2], c.Endpoints[:2]
			c.Add()
			time.Sleep(4 * time.Second)
			for _, n := range c.Nodes {
				if m, _ := n.View().Member("n3"); m.State == membership.Left || m.State == membership.Failed {
					t.Errorf("after restart %d, %s lists n3 as %v", restart, harness.Name(n), m.State)
				}
			}
		}
	})
}

func TestMembershipChangesSpreadWithoutUDP(t *testing.T) {
	testtier.System(t)
	for name, blocked := range map[string]func(from, to int) bool{
		"anywhere": everywhere, "to one node": func(_, to int) bool { return to == 2 },
	} {
		harness.InFilteredCluster(t, name, 10, nil, func(t *testing.T, c *harness.Filtered) {
			c.Filter(noUDP(blocked))
			time.Sleep(20 * time.Second)
			allShow := func(name, what string, limit time.Duration, shows func(membership.Member) bool) {
				t.Helper()
				began := time.Now()
				for _, n := range c.Nodes[:9] {
					for m, _ := n.View().Member(name); !shows(m); m, _ = n.View().Member(name) {
						if time.Since(began) > limit {
							t.Fatalf("%s has missed the %s of %s for %v", harness.Name(n), what, name, limit)
						}
						time.Sleep(100 * time.Millisecond)
					}
				}
				t.Logf("the %s spread in %v", what, time.Since(began))
			}
			const limit = 6 * time.Second
			in := func(state membership.State) func(membership.Member) bool {
				return func(m membership.Member) bool { return m.State == state }
			}
			_, err := c.Nodes[1].UpdateTags(t.Context(), map[string]string{"v": "2"}, nil)
			c.Must(err)
			allShow("n2", "tag", limit, func(m membership.Member) bool { return m.Tags["v"] == "2" })
			newcomer := c.Add()
			allShow("n11", "join", limit, in(membership.Alive))
			c.Must(newcomer.Leave(t.Context()))
			allShow("n11", "leave", limit, in(membership.Left))
			c.Endpoints[9].Kill()
			c.Nodes[9].Close()
			allShow("n10", "failure", 5*time.Minute, in(membership.Failed))
			c.Must(c.Nodes[0].ForceLeave(t.Context(), "n10", false))
			allShow("n10", "force-leave", limit, in(membership.Left))
		})
	}
}

// A verdict can use up the budget just before an operator forces the member out.
func TestChangeWithoutUDPWaitsForTheBudget(t *testing.T) {
	noSync := func(c *gossip.Config) { c.SyncInterval = time.Hour }
	harness.InFilteredCluster(t, "3 nodes", 3, noSync, func(t *testing.T, c *harness.Filtered) {
		c.Filter(noUDP(everywhere))
		time.Sleep(20 * time.Second)
		n1 := c.Nodes[0]
		go func() {
			for range 2000 {
				for harness.Detector(n1).MayConnect() {
				}
				time.Sleep(time.Millisecond)
			}
		}()
		_, err := n1.UpdateTags(t.Context(), map[string]string{"v": "2"}, nil)
		c.Must(err)
		time.Sleep(4 * time.Second)
		for _, n := range c.Nodes {
			if m, _ := n.View().Member("n1"); m.Tags["v"] != "2" {
				t.Errorf("%s has missed the tag", harness.Name(n))
			}
		}
	})
}

func TestChangeAboveTheMTUDoesNotWaitForAntiEntropy(t *testing.T) {
	harness.InFilteredCluster(t, "8 nodes", 8, nil, func(t *testing.T, c *harness.Filtered) {
		c.Filter(func(int, int, fabric.Proto) fabric.Link { return fabric.Link{MaxPayload: 548, Loss: 0.05} })
		for _, letter := range []string{"x", "y", "z"} {
			c.Spreads(0, strings.Repeat(letter, 800), 2*time.Second)
			time.Sleep(10 * time.Second)
		}
	})
}

// The third voter misses many grants, and is then needed for the majority.
func TestVoterCatchesUpWhereLargeMessagesVanish(t *testing.T) {
	testtier.System(t)
	for _, tc := range []struct {
		name     string
		udp, tcp fabric.Link
	}{
		{"MTU 1280", fabric.Link{MaxPayload: 1252}, fabric.Link{MaxPayload: 1228}},
		{"MTU 576", fabric.Link{MaxPayload: 548}, fabric.Link{MaxPayload: 524}},
		{"MTU 576 with loss", fabric.Link{MaxPayload: 548, Loss: 0.05}, fabric.Link{MaxPayload: 524, Loss: 0.05}},
		{"MTU 1280 without UDP", fabric.Link{Cut: true}, fabric.Link{MaxPayload: 1228}},
		{"no TCP", fabric.Link{}, fabric.Link{Cut: true}},
	} {
		harness.InFilteredCluster(t, tc.name, 3, nil, func(t *testing.T, c *harness.Filtered) {
			c.Bootstrap()
			c.Filter(func(from, to int, _ fabric.Proto) fabric.Link { return fabric.Link{Cut: from == 2 || to == 2} })
			for i := range 30 {
				c.Must(c.Lead(0, fmt.Sprint("a-job-with-a-long-name-", i), 20*time.Second).Release(t.Context()))
			}
			c.Filter(func(from, to int, proto fabric.Proto) fabric.Link {
				switch {
				case from == 1 || to == 1:
					return fabric.Link{Cut: true}
				case proto == fabric.UDP:
					return tc.udp
				}
				return tc.tcp
			})
			c.Lead(0, "db", 30*time.Second)
			c.Nodes = slices.Delete(c.Nodes, 1, 2)
			c.Spreads(0, strings.Repeat("x", 800), 10*time.Second)
		})
	}
}

func TestChannelAddsNothingToAnIdleCluster(t *testing.T) {
	testtier.System(t)
	harness.InFilteredCluster(t, "4 nodes", 4, nil, func(t *testing.T, c *harness.Filtered) {
		c.Bootstrap()
		c.Lead(3, "db", 10*time.Second)
		c.ReplicatesSessions(0)
		time.Sleep(time.Minute)
		c.Overhead.Store(0)
		before := c.Network.Stats().DialAttempts
		time.Sleep(3 * time.Minute)
		sent, dials := c.Overhead.Load(), c.Network.Stats().DialAttempts-before
		if sent > 0 || dials > 30 { // for state exchanges
			t.Errorf("the channel sent %d messages of its own, and there were %d dials", sent, dials)
		}
	})
}

func TestDeadVoterIsNotDialed(t *testing.T) {
	testtier.System(t)
	for name, stop := range map[string]func(*fabric.Endpoint){
		"killed": (*fabric.Endpoint).Kill, "powered off": (*fabric.Endpoint).Crash,
	} {
		harness.InFilteredCluster(t, name, 3, nil, func(t *testing.T, c *harness.Filtered) {
			c.Bootstrap()
			c.Lead(0, "db", 10*time.Second)
			before := c.Network.Stats().DialAttempts
			stop(c.Endpoints[2])
			c.Nodes[2].Close()
			time.Sleep(2 * time.Minute)
			// Probes, healing and state exchanges dial too. Raft alone sends 400 messages in that time.
			if dials := c.Network.Stats().DialAttempts - before; dials > 60 {
				t.Errorf("%d dials in two minutes", dials)
			} else {
				t.Log(dials, "dials")
			}
		})
	}
}

func TestReturnSpreadsWithoutUDP(t *testing.T) {
	testtier.System(t)
	harness.InFilteredCluster(t, "a host is frozen until its verdict", 20, nil, func(t *testing.T, c *harness.Filtered) {
		others := c.Nodes[:19]
		await := func(limit time.Duration, ok func(verdicts int) bool) {
			t.Helper()
			for end := time.Now().Add(limit); ; time.Sleep(100 * time.Millisecond) {
				verdicts := 0
				for _, n := range others {
					verdicts += n.View().Count(membership.Failed)
				}
				if ok(verdicts) {
					return
				}
				if time.Now().After(end) {
					t.Fatalf("%d verdicts after %v", verdicts, limit)
				}
			}
		}
		c.PassOnlyTCP()
		time.Sleep(10 * time.Second)
		c.Endpoints[19].Freeze()
		c.Filter(func(from, to int, proto fabric.Proto) fabric.Link {
			return fabric.Link{Cut: proto == fabric.UDP || from == 19 || to == 19}
		})
		await(time.Minute, func(verdicts int) bool { return verdicts == len(others) })
		c.PassOnlyTCP()
		c.Endpoints[19].Thaw()
		await(time.Minute, func(verdicts int) bool { return verdicts < len(others) })
		await(10*time.Second, func(verdicts int) bool { return verdicts == 0 }) // each hop may wait for its budget
	})
}

func TestDetoursStayWithinTheBudget(t *testing.T) {
	harness.InFilteredCluster(t, "a flood of evidence", 3, nil, func(t *testing.T, c *harness.Filtered) {
		c.PassOnlyTCP()
		time.Sleep(10 * time.Second)
		peer := c.Nodes[1].Self()
		message, err := wire.Encode(&wire.Testimony{Subject: "nobody", Incarnation: 1, Asker: "n1"})
		c.Must(err)
		for range 500 {
			harness.Detector(c.Nodes[0]).Detour(budget.Evidence, []membership.Target{{Name: peer.Name, Addr: peer.Addr}}, message)
		}
		if refused := c.Nodes[0].Stats().Budget.Postponed["evidence"]; refused < 400 || refused == 500 {
			t.Errorf("the budget refused %d of 500 connections at once", refused)
		}
	})
}
