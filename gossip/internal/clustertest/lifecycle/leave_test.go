package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/membership"
	"heartbeat/simulator/engine/virtual/fabric"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
)

// detour passes streams on to a node, whose answers it holds back until then.
func detour(t *testing.T, to string, then <-chan struct{}) (address string) {
	t.Helper()
	ln, dial := harness.Listen(t, harness.Host, 0)
	go func() {
		for {
			client, err := ln.Accept()
			if err != nil {
				return
			}
			server, err := dial(t.Context(), "tcp", to)
			if err != nil {
				client.Close()
				continue
			}
			go io.Copy(server, client)
			go func() {
				defer client.Close()
				defer server.Close()
				<-then
				io.Copy(client, server)
			}()
		}
	}()
	return ln.Addr().String()
}

// A node that is ended while it joins may be known to the others already, though
// it knows nobody yet. They must hear its goodbye.
func TestLeaveWhileJoining(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		c := gossip.Local()
		c.Name, c.Port = "n1", 0
		seed := harness.Start(t, c)
		c.Name = "n2"
		n := harness.Start(t, c)
		answer := make(chan struct{})
		through := detour(t, seed.Self().Addr.String(), answer)
		ctx, cancel := context.WithCancel(t.Context())
		joined := make(chan error, 1)
		go func() {
			_, err := n.Join(ctx, []string{through})
			joined <- err
		}()
		harness.Eventually(t, func() error { return harness.WantState(seed, "n2", membership.Alive) })
		cancel()
		if err := <-joined; !errors.Is(err, context.Canceled) {
			t.Errorf("Join: %v", err)
		}
		close(answer)
		if err := n.Leave(t.Context()); err != nil {
			t.Errorf("Leave: %v", err)
		}
		if err := n.Close(); err != nil {
			t.Error(err)
		}
		harness.Eventually(t, func() error { return harness.WantState(seed, "n2", membership.Left) })
	})
}

func TestPendingTagUpdateDoesNotDelayALeave(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 3, func(c *gossip.Config) { c.GossipInterval, c.ProbeInterval = time.Minute, time.Hour })
		updated := make(chan error)
		go func() {
			_, err := f.Nodes[0].UpdateTags(t.Context(), map[string]string{"a": "b"}, nil)
			updated <- err
		}()
		synctest.Wait()
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_ = f.Nodes[0].Leave(ctx) // nothing is gossiped in time
		if err := <-updated; !errors.Is(err, gossip.ErrLeft) || time.Since(began) > time.Second {
			t.Errorf("both ended after %v, and the update with %v; want 1s and ErrLeft", time.Since(began), err)
		}
	})
}

// With the default retransmissions, gossip alone misses a member in about one of a hundred such leaves.
func TestLeaveReachesEveryMemberOfASmallCluster(t *testing.T) {
	for seed := range uint64(10) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			if seed > 0 {
				testtier.System(t)
			}
			gossiptest.Run(t, seed, func(t *testing.T, net *gossiptest.Network) {
				f := harness.NewFleet(t, net, 9, func(c *gossip.Config) { c.RetransmitMult = 2 })
				time.Sleep(time.Minute)
				if err := f.Nodes[0].Leave(t.Context()); err != nil {
					t.Fatal(err)
				}
				time.Sleep(500 * time.Millisecond)
				for _, n := range f.Nodes {
					if m, _ := n.View().Member("n1"); m.State != membership.Left {
						t.Errorf("%s lists n1 as %v", n.View().Self().Name, m.State)
					}
				}
			})
		})
	}
}

// mute is a transport whose packets are lost from some moment on. Its streams
// work.
type mute struct {
	*fabric.Endpoint
	silent atomic.Bool
}

func (m *mute) WriteToAddress(b []byte, addr memberlist.Address) (time.Time, error) {
	if m.silent.Load() {
		return time.Now(), nil
	}
	return m.Endpoint.WriteToAddress(b, addr)
}

func TestLeaveIsHeardAlthoughItsPacketsAreLost(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 3, nil)
		c := harness.Quick("n4")
		m := &mute{Endpoint: harness.NetworkOf(t).NewEndpoint()}
		c.Transport = m
		leaver := harness.Start(t, c)
		if _, err := leaver.Join(t.Context(), harness.SeedOf(nodes[0])); err != nil {
			t.Fatal(err)
		}
		for _, n := range append(nodes, leaver) {
			harness.Eventually(t, func() error { return harness.WantCounts(n, 4, 0, 0) })
		}
		m.silent.Store(true)
		if err := leaver.Leave(t.Context()); err != nil {
			t.Errorf("leave: %v", err)
		}
		leaver.Close()
		for _, n := range nodes {
			harness.Eventually(t, func() error { return harness.WantCounts(n, 3, 0, 1) })
		}
	})
}

// When all leave at once, as when a whole cluster is stopped, nobody is left to
// hear of it, and that is no failure.
func TestAllLeaveAtOnce(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 3, nil)
		errs := make(chan error)
		for _, n := range nodes {
			go func() {
				err := n.Leave(t.Context())
				n.Close()
				errs <- err
			}()
		}
		for range nodes {
			if err := <-errs; err != nil {
				t.Error(err)
			}
		}
	})
}

func TestForceLeave(t *testing.T) { harness.InVirtualTime(t, testForceLeave) }

func testForceLeave(t *testing.T) {
	nodes := harness.Cluster(t, 4, nil)
	if err := nodes[0].ForceLeave(t.Context(), "n9", false); !errors.Is(err, gossip.ErrNoSuchMember) {
		t.Errorf("unknown member: %v", err)
	}
	if err := nodes[0].ForceLeave(t.Context(), "n2", false); !errors.Is(err, gossip.ErrNotFailed) {
		t.Errorf("member that is alive: %v", err)
	}
	nodes[3].Close()
	for _, n := range nodes[:3] {
		harness.Eventually(t, func() error { return harness.WantCounts(n, 3, 1, 0) })
	}
	if err := nodes[1].ForceLeave(t.Context(), "n4", false); err != nil {
		t.Fatal(err)
	}
	if err := harness.WantCounts(nodes[1], 3, 0, 1); err != nil {
		t.Errorf("right after the call: %v", err)
	}
	for _, n := range nodes[:3] {
		harness.Eventually(t, func() error { return harness.WantCounts(n, 3, 0, 1) })
	}
	if m, _ := nodes[0].View().Member("n4"); !m.ForcedOut {
		t.Errorf("n4 is not marked as forced out: %+v", m)
	}
	if err := nodes[2].ForceLeave(t.Context(), "n4", true); err != nil {
		t.Fatal(err)
	}
	for _, n := range nodes[:3] {
		harness.Eventually(t, func() error { return harness.WantCounts(n, 3, 0, 0) })
	}
}
