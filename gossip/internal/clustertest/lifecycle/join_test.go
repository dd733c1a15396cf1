package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/transport/transporttest"
	"heartbeat/membership"
)

func TestJoinRefusals(t *testing.T) {
	key := func() *gossip.Keyring {
		text, err := gossip.GenerateKey(256)
		if err != nil {
			t.Fatal(err)
		}
		k, err := gossip.NewKeyring(text)
		if err != nil {
			t.Fatal(err)
		}
		return k
	}
	keyA, keyB := key(), key()
	free := harness.Quick("free")
	closedPort := harness.Start(t, free)
	nobody := closedPort.Self().Addr.String()
	closedPort.Close()
	for _, tc := range []struct {
		name         string
		seed, joiner func(*gossip.Config)
		seeds        []string
		want         string
	}{
		{name: "cluster", seed: func(c *gossip.Config) { c.Cluster = "blue" }, joiner: func(c *gossip.Config) { c.Cluster = "green" }, want: "another cluster: compare cluster.name"},
		{name: "no cluster", seed: func(c *gossip.Config) { c.Cluster = "blue" }, want: "another cluster: compare cluster.name"},
		{name: "wrong key", seed: func(c *gossip.Config) { c.Keyring = keyA }, joiner: func(c *gossip.Config) { c.Keyring = keyB }, want: "another encryption key"},
		{name: "key missing here", seed: func(c *gossip.Config) { c.Keyring = keyA }, want: "give this node the cluster's keyring"},
		{name: "key missing there", joiner: func(c *gossip.Config) { c.Keyring = keyA }, want: "it answered in plain text"},
		{name: "nobody", seeds: []string{nobody}, want: "nothing listens there"},
		{name: "unresolvable", seeds: []string{"no-such-host.invalid"}, want: "cannot be resolved"},
		{name: "nonsense", seeds: []string{"a:b:c"}, want: "is not host, host:port or [IPv6]:port"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			a, b := harness.Quick("a"), harness.Quick("b")
			if tc.seed != nil {
				tc.seed(&a)
			}
			if tc.joiner != nil {
				tc.joiner(&b)
			}
			seed, joiner := harness.Start(t, a), harness.Start(t, b)
			seeds := tc.seeds
			if seeds == nil {
				seeds = harness.SeedOf(seed)
			}
			res, err := joiner.Join(t.Context(), seeds)
			if err == nil || !strings.Contains(err.Error(), tc.want) {
				t.Fatalf("join: %v, want %q", err, tc.want)
			}
			var se *gossip.SeedError
			if !errors.As(err, &se) || len(res.Failed) != 1 || se.Seed != seeds[0] {
				t.Errorf("failed seeds: %+v", res.Failed)
			}
			if got := seed.View().Len() + joiner.View().Len(); got != 2 {
				t.Errorf("they merged all the same: %d members in both views", got)
			}
		})
	}
}

func TestNameConflictIsToldOnBothSides(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 2, nil)
		double := harness.Start(t, harness.Quick("n2"))
		w := nodes[0].Watch(0)
		_, err := double.Join(t.Context(), harness.SeedOf(nodes[0]))
		if !errors.Is(err, gossip.ErrNameConflict) || !strings.Contains(err.Error(), "give this node") {
			t.Errorf("join under a name in use: %v", err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		for {
			ev, err := w.Next(ctx)
			if err != nil {
				t.Fatalf("the seed reported no conflict: %v", err)
			}
			if ev.Change.Kind == membership.ChangeConflict {
				break
			}
		}
		if m, _ := nodes[0].View().Member("n2"); m.Addr != nodes[1].Self().Addr {
			t.Errorf("the name went over to %v", m.Addr)
		}
	})
}

func TestJoinThroughItselfOnly(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		n := harness.Start(t, harness.Quick("n1"))
		res, err := n.Join(t.Context(), harness.SeedOf(n))
		if err != nil || len(res.Joined) != 0 {
			t.Errorf("got %+v, %v; the first node of a cluster is no failure", res, err)
		}
	})
}

// An address may lead back to the node by a way that it cannot know, such as a service's in front of all nodes. That is
// no cluster either.
func TestJoinThroughItselfByAnotherAddress(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		n := harness.Start(t, harness.Quick("n1"))
		seed := harness.InFrontOf(t, n, func() bool { return true })
		if res, err := n.Join(t.Context(), []string{seed}); err != nil || len(res.Joined) != 0 {
			t.Errorf("got %+v, %v, want nobody joined", res, err)
		}
	})
}

// A seed without a port means the node's own one, which a cluster mostly shares, and 7946 where nobody else has that.
func TestSeedsWithoutAPort(t *testing.T) {
	transporttest.NeedLoopbacks(t)
	const own = 17946
	at := func(name, ip string, port int) *gossip.Node {
		c := harness.Quick(name)
		c.Bind, c.Port, c.HealInterval = ip, port, 0
		return harness.Start(t, c)
	}
	// The ports are given, so each process needs its own hosts. On the seeded runtime, all would draw the same ones.
	network := fmt.Sprintf("127.%d.%d.", 64+os.Getpid()/256%128, os.Getpid()%256)
	shared, single, alone, empty := network+"1", network+"2", network+"3", network+"4"
	first := at("first", shared, gossip.DefaultPort)
	sharing := at("sharing", shared, own)
	at("other", single, gossip.DefaultPort)
	for _, tc := range []struct {
		name, ip, seed string
		want           string // who lets the node in; empty for nobody
		errs           []string
	}{
		{name: "somebody has the own port", ip: network + "11", seed: shared, want: shared + ":17946"},
		{name: "only the default port answers", ip: network + "12", seed: single, want: single + ":7946"},
		{name: "itself alone", ip: alone, seed: alone},
		{name: "nobody", ip: network + "13", seed: empty, errs: []string{empty + ":17946", empty + ":7946"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			n := at("n", tc.ip, own)
			res, err := n.Join(t.Context(), []string{tc.seed})
			if got := strings.Join(res.Joined, " "); got != tc.want || (err != nil) != (tc.errs != nil) {
				t.Errorf("joined %q, %v, want %q", got, err, tc.want)
			}
			for _, want := range tc.errs {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("%v does not name %s", err, want)
				}
			}
			if err := n.Leave(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
	res, err := sharing.Join(t.Context(), []string{shared})
	if err != nil || fmt.Sprint(res.Joined) != "["+shared+":7946]" {
		t.Errorf("two nodes on one machine: %+v, %v", res, err)
	}
	harness.Eventually(t, func() error { return harness.WantCounts(first, 2, 0, 0) })
	if port := harness.Joiner(sharing).SeedPort(); port != gossip.DefaultPort {
		t.Errorf("healing looks at port %d", port)
	}
}
