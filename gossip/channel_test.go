package gossip

import (
	"context"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"heartbeat/gossip/internal/sessions/session"
	"heartbeat/gossip/internal/status"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
	"heartbeat/simulator/engine/virtual/fabric"
	"heartbeat/simulator/testtier"
)

// filtered is a cluster behind a firewall that tells protocols, directions and sizes apart.
type filtered struct {
	t         *testing.T
	network   *fabric.Network
	endpoints []*fabric.Endpoint
	nodes     []*Node
	dir       string
	configure func(*Config)
	overhead  atomic.Int32 // the channel's own messages
}

type filter = func(from, to int, proto fabric.Proto) fabric.Link

func inFilteredCluster(t *testing.T, name string, size int, configure func(*Config), test func(*testing.T, *filtered)) {
	dir := t.TempDir()
	runVirtual(t, name, func(t *testing.T) {
		c := &filtered{t: t, dir: dir, configure: configure}
		c.network = fabric.New(fabric.Config{Seed: 1, Tap: func(_, _ int, _ fabric.Proto, sent []byte) {
			msg, _ := wire.Decode(sent[min(1, len(sent)):]) // behind the type of a user message
			if l, ok := msg.(*wire.Letter); ok && (l.About == wire.AboutChannel || l.About == wire.AboutRelay) {
				c.overhead.Add(1)
			}
		}})
		c.filter(func(int, int, fabric.Proto) fabric.Link { return fabric.Link{} })
		for range size {
			c.add()
		}
		time.Sleep(20 * time.Second)
		test(t, c)
	})
}

func (c *filtered) filter(f filter) {
	c.network.SetLinks(func(from, to int, proto fabric.Proto) (link fabric.Link) {
		if from != to {
			link = f(from, to, proto)
		}
		link.Delay, link.Jitter = 2*time.Millisecond, time.Millisecond
		return link
	})
}

func (c *filtered) add() *Node {
	i := len(c.nodes)
	endpoint, err := c.network.Listen(i, netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 1)}), DefaultPort))
	c.must(err)
	cfg := LAN()
	cfg.Name, cfg.Transport = fmt.Sprint("n", i+1), endpoint
	if c.configure != nil {
		c.configure(&cfg)
	}
	n := start(c.t, cfg)
	c.must(n.Post("web", SlotCustom, []byte("serving")))
	c.nodes, c.endpoints = append(c.nodes, n), append(c.endpoints, endpoint)
	if i > 0 {
		_, err = n.Join(c.t.Context(), seedOf(c.nodes[0]))
		c.must(err)
	}
	return n
}

func (c *filtered) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *filtered) bootstrap() {
	for _, n := range c.nodes[:3] {
		c.must(n.OpenVoter(filepath.Join(c.dir, n.cfg.Name)))
	}
	c.must(c.nodes[0].BootstrapVoters(c.t.Context(), 0, "n1", "n2", "n3"))
	time.Sleep(5 * time.Second)
}

func (c *filtered) lead(node int, name string, limit time.Duration) *Lead {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), limit)
	defer cancel()
	l, err := c.nodes[node].Campaign(ctx, name, CampaignOptions{Grace: time.Nanosecond})
	c.must(err)
	return l
}

// spreads posts an entry, and fails unless all nodes have it within the limit.
func (c *filtered) spreads(node int, body string, limit time.Duration) {
	c.t.Helper()
	owner, began := c.nodes[node], time.Now()
	c.must(owner.Post("web", SlotCustom, []byte(body)))
	for _, n := range c.nodes {
		for !slices.ContainsFunc(n.Boards().Of(owner.cfg.Name), func(s Slot) bool { return string(s.Body) == body }) {
			if time.Since(began) > limit {
				c.t.Fatalf("%s lacks the entry of %s after %v", n.cfg.Name, owner.cfg.Name, limit)
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
	c.t.Logf("the entry of %s spread in %v", owner.cfg.Name, time.Since(began))
}

func (c *filtered) allReport(node int) {
	c.t.Helper()
	survey, err := c.nodes[node].Component(status.Name).(*status.Reporter).Survey(c.t.Context())
	if c.must(err); len(survey.Silent) > 0 {
		c.t.Errorf("%v sent no report", survey.Silent)
	}
}

func (c *filtered) replicatesSessions(node int) {
	c.t.Helper()
	for i := range 500 {
		_, err := c.nodes[node].sessions().Open(session.Session{ID: fmt.Sprint("session-", i), TTL: time.Hour})
		c.must(err)
	}
	time.Sleep(15 * time.Second)
	if unsafe := c.nodes[node].sessions().Stats().Unsafe; unsafe > 0 {
		c.t.Errorf("%d shards lack a replica", unsafe)
	}
}

func noUDP(blocked func(from, to int) bool) filter {
	return func(from, to int, proto fabric.Proto) fabric.Link {
		return fabric.Link{Cut: proto == fabric.UDP && blocked(from, to)}
	}
}

func everywhere(int, int) bool { return true }

func TestClusterWorksWithoutUDP(t *testing.T) {
	testtier.System(t)
	sealed := func(cfg *Config) {
		cfg.Cluster, cfg.Compression = "shop", true
		cfg.Keyring, _ = NewKeyring(strings.Repeat("A", 43) + "=")
	}
	for _, tc := range []struct {
		name      string
		size      int
		blocked   func(from, to int) bool
		configure func(*Config)
	}{
		{"anywhere", 3, everywhere, nil},
		{"with a key and compression", 10, everywhere, sealed},
		{"to one node", 6, func(_, to int) bool { return to == 2 }, nil},
		{"from one node", 6, func(from, _ int) bool { return from == 2 }, nil},
		{"between two zones", 6, func(from, to int) bool { return from%2 != to%2 }, nil},
	} {
		inFilteredCluster(t, tc.name, tc.size, tc.configure, func(t *testing.T, c *filtered) {
			c.bootstrap()
			c.filter(noUDP(tc.blocked))
			blocked := time.Now()
			c.spreads(2, "draining", 10*time.Second) // before any node has noticed
			leader := c.lead(2, "db", 30*time.Second-time.Since(blocked))
			c.spreads(0, "draining", 10*time.Second)
			c.allReport(1)
			c.replicatesSessions(2)
			if err := leader.Context().Err(); err != nil {
				t.Errorf("the leader lost its lease: %v", err)
			}

			c.filter(noUDP(func(int, int) bool { return false }))
			time.Sleep(20 * time.Second)
			before := c.network.Stats().DialAttempts
			time.Sleep(10 * time.Second)
			if dials := c.network.Stats().DialAttempts - before; dials > uint64(tc.size) { // for state exchanges
				t.Errorf("%d dials in 10 s after UDP has returned", dials)
			}
		})
	}
}

func TestLeaderKeepsItsLeaseWhenUDPIsBlocked(t *testing.T) {
	inFilteredCluster(t, "4 nodes", 4, nil, func(t *testing.T, c *filtered) {
		c.bootstrap()
		leader := c.lead(3, "db", 10*time.Second)
		c.filter(noUDP(everywhere))
		time.Sleep(time.Minute)
		if err := context.Cause(leader.Context()); err != nil {
			t.Errorf("the leader lost its lease: %v", err)
		}
	})
}

func TestNodeJoinsWithoutUDP(t *testing.T) {
	inFilteredCluster(t, "3 nodes", 3, nil, func(t *testing.T, c *filtered) {
		c.filter(noUDP(everywhere))
		n := c.add()
		time.Sleep(10 * time.Second)
		c.must(sees(n, "n2", "serving"))
		if n.boards.Incomplete() {
			t.Error("the newcomer is not synchronized")
		}
	})
}

func TestNodeRestartsWithoutUDP(t *testing.T) {
	inFilteredCluster(t, "3 nodes", 3, nil, func(t *testing.T, c *filtered) {
		c.filter(noUDP(everywhere))
		for restart := range 4 {
			time.Sleep(12 * time.Second)
			_ = c.nodes[2].Leave(t.Context()) // it is not confirmed without UDP
			c.nodes[2].Close()
			c.nodes, c.endpoints = c.nodes[:2], c.endpoints[:2]
			c.add()
			time.Sleep(4 * time.Second)
			for _, n := range c.nodes {
				if m, _ := n.View().Member("n3"); m.State == membership.Left || m.State == membership.Failed {
					t.Errorf("after restart %d, %s lists n3 as %v", restart, n.cfg.Name, m.State)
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
		inFilteredCluster(t, name, 10, nil, func(t *testing.T, c *filtered) {
			c.filter(noUDP(blocked))
			time.Sleep(20 * time.Second)
			allShow := func(name, what string, limit time.Duration, shows func(membership.Member) bool) {
				t.Helper()
				began := time.Now()
				for _, n := range c.nodes[:9] {
					for m, _ := n.View().Member(name); !shows(m); m, _ = n.View().Member(name) {
						if time.Since(began) > limit {
							t.Fatalf("%s has missed the %s of %s for %v", n.cfg.Name, what, name, limit)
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
			_, err := c.nodes[1].UpdateTags(t.Context(), map[string]string{"v": "2"}, nil)
			c.must(err)
			allShow("n2", "tag", limit, func(m membership.Member) bool { return m.Tags["v"] == "2" })
			newcomer := c.add()
			allShow("n11", "join", limit, in(membership.Alive))
			c.must(newcomer.Leave(t.Context()))
			allShow("n11", "leave", limit, in(membership.Left))
			c.endpoints[9].Kill()
			c.nodes[9].Close()
			allShow("n10", "failure", 5*time.Minute, in(membership.Failed))
			c.must(c.nodes[0].ForceLeave(t.Context(), "n10", false))
			allShow("n10", "force-leave", limit, in(membership.Left))
		})
	}
}

// A verdict can use up the budget just before an operator forces the member out.
func TestChangeWithoutUDPWaitsForTheBudget(t *testing.T) {
	noSync := func(c *Config) { c.SyncInterval = time.Hour }
	inFilteredCluster(t, "3 nodes", 3, noSync, func(t *testing.T, c *filtered) {
		c.filter(noUDP(everywhere))
		time.Sleep(20 * time.Second)
		n1 := c.nodes[0]
		go func() {
			for range 2000 {
				for n1.detector.MayConnect() {
				}
				time.Sleep(time.Millisecond)
			}
		}()
		_, err := n1.UpdateTags(t.Context(), map[string]string{"v": "2"}, nil)
		c.must(err)
		time.Sleep(4 * time.Second)
		for _, n := range c.nodes {
			if m, _ := n.View().Member("n1"); m.Tags["v"] != "2" {
				t.Errorf("%s has missed the tag", n.cfg.Name)
			}
		}
	})
}

func TestChangeAboveTheMTUDoesNotWaitForAntiEntropy(t *testing.T) {
	inFilteredCluster(t, "8 nodes", 8, nil, func(t *testing.T, c *filtered) {
		c.filter(func(int, int, fabric.Proto) fabric.Link { return fabric.Link{MaxPayload: 548, Loss: 0.05} })
		for _, letter := range []string{"x", "y", "z"} {
			c.spreads(0, strings.Repeat(letter, 800), 2*time.Second)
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
		inFilteredCluster(t, tc.name, 3, nil, func(t *testing.T, c *filtered) {
			c.bootstrap()
			c.filter(func(from, to int, _ fabric.Proto) fabric.Link { return fabric.Link{Cut: from == 2 || to == 2} })
			for i := range 30 {
				c.must(c.lead(0, fmt.Sprint("a-job-with-a-long-name-", i), 20*time.Second).Release(t.Context()))
			}
			c.filter(func(from, to int, proto fabric.Proto) fabric.Link {
				switch {
				case from == 1 || to == 1:
					return fabric.Link{Cut: true}
				case proto == fabric.UDP:
					return tc.udp
				}
				return tc.tcp
			})
			c.lead(0, "db", 30*time.Second)
			c.nodes = slices.Delete(c.nodes, 1, 2)
			c.spreads(0, strings.Repeat("x", 800), 10*time.Second)
		})
	}
}

func TestChannelAddsNothingToAnIdleCluster(t *testing.T) {
	inFilteredCluster(t, "4 nodes", 4, nil, func(t *testing.T, c *filtered) {
		c.bootstrap()
		c.lead(3, "db", 10*time.Second)
		c.replicatesSessions(0)
		time.Sleep(time.Minute)
		c.overhead.Store(0)
		before := c.network.Stats().DialAttempts
		time.Sleep(3 * time.Minute)
		sent, dials := c.overhead.Load(), c.network.Stats().DialAttempts-before
		if sent > 0 || dials > 30 { // for state exchanges
			t.Errorf("the channel sent %d messages of its own, and there were %d dials", sent, dials)
		}
	})
}

func TestDeadVoterIsNotDialed(t *testing.T) {
	for name, stop := range map[string]func(*fabric.Endpoint){
		"killed": (*fabric.Endpoint).Kill, "powered off": (*fabric.Endpoint).Crash,
	} {
		inFilteredCluster(t, name, 3, nil, func(t *testing.T, c *filtered) {
			c.bootstrap()
			c.lead(0, "db", 10*time.Second)
			before := c.network.Stats().DialAttempts
			stop(c.endpoints[2])
			c.nodes[2].Close()
			time.Sleep(2 * time.Minute)
			// Probes, healing and state exchanges dial too. Raft alone sends 400 messages in that time.
			if dials := c.network.Stats().DialAttempts - before; dials > 60 {
				t.Errorf("%d dials in two minutes", dials)
			} else {
				t.Log(dials, "dials")
			}
		})
	}
}
