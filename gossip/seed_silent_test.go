package gossip_test

import (
	"context"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/rotation"
	"heartbeat/simulator/gossiptest"
)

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
		f := newFleet(t, network, 1, func(c *gossip.Config) {
			if c.Keyring, err = gossip.CreateKeyring(filepath.Join(t.TempDir(), "keyring"), key); err != nil {
				t.Fatal(err)
			}
			c.Resolver = resolver
		})
		n2 := f.start("early", "10.0.1.2:7946", false)
		f.nodes = append(f.nodes, n2)
		if _, err := n2.Join(t.Context(), []string{fleetSeed, "own", "third"}); err != nil {
			t.Fatal(err)
		}
		wantBlockedBy := func(want ...string) {
			t.Helper()
			result, err := f.nodes[0].Component(rotation.Name).(*rotation.Manager).Rotate(t.Context(), false)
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
		f.add(false)
		f.converge()
		wantBlockedBy()
	})
}
