package capabilities

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/internal/rotation"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
)

func TestRotationWaitsForAnEphemeralMember(t *testing.T) {
	key, err := gossip.GenerateKey(128)
	if err != nil {
		t.Fatal(err)
	}
	absences := map[string]func(*harness.Fleet) (comeBack func()){
		"cut off": func(f *harness.Fleet) func() {
			f.Net.Partition(f.Host(3))
			return f.Net.Heal
		},
		"cut off while all others restart": func(f *harness.Fleet) func() {
			f.Net.Partition(f.Host(3))
			time.Sleep(15 * time.Second)
			f.RestartFirst(3)
			f.Join(f.Nodes[1])
			f.Join(f.Nodes[2])
			return f.Net.Heal
		},
		"restarting": func(f *harness.Fleet) func() {
			if err := f.Nodes[3].Leave(f.T.Context()); err != nil {
				f.T.Fatal(err)
			}
			f.Nodes[3].Close()
			return func() {
				f.Nodes[3] = f.Start("n4", "10.0.0.4:7946", true)
				if _, err := f.Nodes[3].Join(f.T.Context(), []string{harness.FleetSeed}); err != nil {
					f.T.Fatal(err)
				}
			}
		},
	}
	for name, goAway := range absences {
		t.Run(name, func(t *testing.T) {
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				f := harness.NewFleet(t, net, 3, func(c *gossip.Config) {
					if c.Keyring, err = gossip.CreateKeyring(filepath.Join(t.TempDir(), "keyring"), key); err != nil {
						t.Fatal(err)
					}
				})
				f.Add(true)
				f.Converge()
				comeBack := goAway(f)
				time.Sleep(20 * time.Second)
				result := f.Rotate()
				if len(result.Blocked) != 1 || result.Blocked[0].Name != "n4" {
					t.Fatalf("the rotation gave %+v; want it blocked by n4", result)
				}
				comeBack()
				f.Converge()
				if result := f.Rotate(); result.Step != rotation.Done || result.Members != 4 {
					t.Errorf("the resumed rotation gave %+v", result)
				}
			})
		})
	}
}

// lateNames resolves the names that have been stored so far.
type lateNames struct {
	gossip.Resolver
	addrs sync.Map
}

func (r *lateNames) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	if addr, ok := r.addrs.Load(host); ok {
		return []netip.Addr{netip.MustParseAddr(addr.(string))}, nil
	}
	return nil, &net.DNSError{Name: host, Err: "no such host", IsNotFound: true}
}

func TestRotationAmongNewNodesWaitsForASeedsName(t *testing.T) {
	key, err := gossip.GenerateKey(256)
	if err != nil {
		t.Fatal(err)
	}
	gossiptest.Run(t, 1, func(t *testing.T, network *gossiptest.Network) {
		resolver := &lateNames{}
		resolver.addrs.Store("own", "127.0.1.1")
		f := harness.NewFleet(t, network, 1, func(c *gossip.Config) {
			if c.Keyring, err = gossip.CreateKeyring(filepath.Join(t.TempDir(), "keyring"), key); err != nil {
				t.Fatal(err)
			}
			c.Resolver = resolver
		})
		n2 := f.Start("early", "10.0.1.2:7946", false)
		f.Nodes = append(f.Nodes, n2)
		if _, err := n2.Join(t.Context(), []string{harness.FleetSeed, "own", "third"}); err != nil {
			t.Fatal(err)
		}
		wantBlockedBy := func(want ...string) {
			t.Helper()
			result, err := f.Nodes[0].Component(rotation.Name).(*rotation.Manager).Rotate(t.Context(), false)
			var blocked []string
			for _, m := range result.Blocked {
				blocked = append(blocked, m.Name)
			}
			if err != nil || !slices.Equal(blocked, want) || (result.Step == rotation.Done) != (want == nil) {
				t.Fatalf("the rotation gave %+v and %v; want it blocked by %v", result, err, want)
			}
		}
		wantBlockedBy("third")
		resolver.addrs.Store("third", "10.0.0.2")
		wantBlockedBy("third")
		f.Add(false)
		f.Converge()
		wantBlockedBy()
	})
}

func TestKeyRotationInARunningCluster(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		a, b := harness.NewKey(t, 256), harness.NewKey(t, 192)
		var rings []*gossip.Keyring
		nodes := harness.Cluster(t, 3, func(c *gossip.Config) {
			k, err := gossip.NewKeyring(a)
			if err != nil {
				t.Fatal(err)
			}
			rings = append(rings, k)
			c.Keyring = k
		})
		old := rings[0].List()[0].ID
		readAll := func(n *gossip.Node) {
			if s := n.Stats().Tap; s.Unreadable > 0 {
				t.Errorf("%s: the tap could not read %d of %d packets", harness.Name(n), s.Unreadable, s.Packets)
			}
		}
		for _, step := range []func(*gossip.Keyring) error{
			func(k *gossip.Keyring) error { _, err := k.Install(b); return err },
			func(k *gossip.Keyring) error { return k.Use(mustID(t, b)) },
			func(k *gossip.Keyring) error { return k.Remove(old) },
		} {
			for _, n := range nodes {
				readAll(n)
			}
			for _, k := range rings {
				if err := step(k); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := nodes[2].UpdateTags(t.Context(), map[string]string{"at": rings[0].List()[0].ID[:4]}, nil); err != nil {
				t.Fatal(err)
			}
		}
		c := harness.Quick("n4")
		var err error
		if c.Keyring, err = gossip.NewKeyring(b); err != nil {
			t.Fatal(err)
		}
		n4 := harness.Start(t, c)
		if _, err := n4.Join(t.Context(), harness.SeedOf(nodes[0])); err != nil {
			t.Fatal(err)
		}
		for _, n := range append(nodes, n4) {
			harness.Eventually(t, func() error { return harness.WantCounts(n, 4, 0, 0) })
			// Packets in flight when the old key was removed are unreadable. Later ones must not be.
			since := n.Stats().Tap
			harness.Eventually(t, func() error {
				now := n.Stats().Tap
				if now.Unreadable > since.Unreadable {
					since = now
				}
				if read, c := now.Packets-since.Packets, n.View().Condition(); read < 10 || c != membership.Connected {
					return fmt.Errorf("%s is %v, and its tap has read %d packets in a row", harness.Name(n), c, read)
				}
				return nil
			})
		}
		readAll(n4)
	})
}

func mustID(t *testing.T, text string) string {
	t.Helper()
	key, err := gossip.ParseKey(text)
	if err != nil {
		t.Fatal(err)
	}
	return gossip.KeyID(key)
}
