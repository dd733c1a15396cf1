package detection

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/memberlist"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/internal/joining"
	"heartbeat/gossip/internal/seeds"
	"heartbeat/gossip/internal/swim/heal"
	"heartbeat/membership"
)

// healing quickly, and never by gossip to the dead.
func healingFast(c *gossip.Config) {
	c.HealInterval = 50 * time.Millisecond
	c.GossipToTheDead = 0
}

// A node that comes back and knows nobody is found, at first by its old address.
func TestWhoComesBackWithoutASeedIsFound(t *testing.T) {
	key, err := gossip.GenerateKey(256)
	if err != nil {
		t.Fatal(err)
	}
	ring, err := gossip.NewKeyring(key)
	if err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		name string
		edit func(*gossip.Config)
	}{
		{"plain text", healingFast},
		{"encrypted", func(c *gossip.Config) { healingFast(c); c.Cluster, c.Keyring = "blue", ring }},
		{"without digests, which tell an agent", func(c *gossip.Config) { healingFast(c); c.SyncDigest = false }},
	} {
		harness.RunVirtual(t, tc.name, func(t *testing.T) {
			nodes := harness.Cluster(t, 2, tc.edit)
			again := harness.Quick("n2")
			tc.edit(&again)
			again.Port = int(nodes[1].Self().Addr.Port())
			again.HealInterval = 0
			nodes[1].Close()
			harness.Eventually(t, func() error {
				if harness.Detector(nodes[0]).Holds("n2") {
					return errors.New("memberlist still probes n2")
				}
				return harness.WantCounts(nodes[0], 1, 1, 0)
			})
			n2 := harness.Start(t, again)
			for _, n := range []*gossip.Node{nodes[0], n2} {
				harness.Eventually(t, func() error { return harness.WantCounts(n, 2, 0, 0) })
			}
			harness.Eventually(t, func() error {
				if s := nodes[0].Stats().Heal; s.Heals == 0 || s.Reached < s.Heals || s.Attempts < s.Reached {
					return fmt.Errorf("counted %+v", s)
				}
				entries := nodes[0].Journal("n2")
				i := slices.IndexFunc(entries, func(e membership.Entry) bool { return e.Kind == membership.EntryHealed })
				if i < 0 || entries[i].Note != "reached n2 again" {
					return fmt.Errorf("the journal is %v", entries)
				}
				return nil
			})
		})
	}
}

// plainNode starts bare memberlist, as others run it.
func plainNode(t *testing.T, name string, port int) *memberlist.Memberlist {
	t.Helper()
	c := memberlist.DefaultLocalConfig()
	c.Name, c.BindAddr, c.BindPort, c.LogOutput = name, harness.Host, port, io.Discard
	return harness.StartPlain(t, c)
}

func TestPlainMemberlistIsFoundAgain(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		c := harness.Quick("ours")
		healingFast(&c)
		n := harness.Start(t, c)
		plain := plainNode(t, "plain", 0)
		port := int(plain.LocalNode().Port)
		if _, err := plain.Join(harness.SeedOf(n)); err != nil {
			t.Fatal(err)
		}
		harness.Eventually(t, func() error { return harness.WantCounts(n, 2, 0, 0) })
		if err := plain.Shutdown(); err != nil {
			t.Fatal(err)
		}
		harness.Eventually(t, func() error { return harness.WantCounts(n, 1, 1, 0) })
		again := plainNode(t, "plain", port)
		harness.Eventually(t, func() error {
			if got := again.NumMembers(); got != 2 {
				return fmt.Errorf("it lists %d members", got)
			}
			return harness.WantCounts(n, 2, 0, 0)
		})
	})
}

// names is a resolver of what a test says.
type names struct {
	hosts map[string][]netip.Addr
	srv   map[string][]*net.SRV
	// malformed are services with a record that cannot be read, which is an error beside the others.
	malformed []string
}

func (r names) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	if ips := r.hosts[host]; len(ips) > 0 {
		return ips, nil
	}
	return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
}

func (r names) LookupSRV(_ context.Context, service, proto, name string) (string, []*net.SRV, error) {
	if slices.Contains(r.malformed, name) {
		return name, r.srv[name], &net.DNSError{Err: "malformed records", Name: name}
	}
	if records, ok := r.srv[name]; ok && service == "" && proto == "" {
		return name, records, nil
	}
	return "", nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
}

// The node needs sockets, whose address family selects the results.
func TestResolve(t *testing.T) {
	v4, v6 := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("fd00::1")
	c := harness.Quick("n1")
	c.Resolver = names{
		hosts: map[string][]netip.Addr{"a": {v4, v6}, "b": {netip.MustParseAddr("10.0.0.2")}, "six": {v6}},
		srv: map[string][]*net.SRV{
			"_heartbeat._udp.example.com": {{Target: "a", Port: 1}, {Target: "gone", Port: 3}, {Target: "b", Port: 2}},
			"away":                        {{Target: ".", Port: 0}},
			"broken":                      {{Target: "gone", Port: 3}},
			"partly":                      {{Target: "b", Port: 2}},
		},
		malformed: []string{"partly", "malformed"},
	}
	n := harness.Start(t, c)
	for _, tc := range []struct {
		seed string
		want []string
		err  string
	}{
		{seed: "a:5", want: []string{"10.0.0.1:5"}}, // a node bound to IPv4 reaches no other
		{seed: "a", want: []string{"10.0.0.1:7946"}},
		{seed: "[fd00::2]:5", want: []string{"[fd00::2]:5"}},
		{seed: "_heartbeat._udp.example.com", want: []string{"10.0.0.1:1", "10.0.0.2:2"}},
		{seed: "srv:_heartbeat._udp.example.com", want: []string{"10.0.0.1:1", "10.0.0.2:2"}},
		{seed: "six", err: "no address of the family"},
		{seed: "nobody", err: `the name "nobody" cannot be resolved`},
		{seed: "_no._udp.example.com", err: "cannot be looked up"},
		{seed: "srv:away", err: "no SRV record gives an address"},
		{seed: "srv:broken", err: `the name "gone" cannot be resolved`},
		{seed: "srv:a:80", err: "is not an SRV name"},
		{seed: "srv:partly", want: []string{"10.0.0.2:2"}},
		{seed: "srv:malformed", err: "malformed records"},
		{seed: "fe80::1%eth0", err: "fe80::1%eth0 is a link-local address"},
		{seed: "[fe80::1]:7946", err: "give another address"},
	} {
		addrs, err := harness.Joiner(n).Resolve(t.Context(), tc.seed, gossip.DefaultPort, func([]netip.AddrPort) {})
		var got []string
		for _, a := range addrs {
			got = append(got, a.String())
		}
		if diff := cmp.Diff(tc.want, got); diff != "" || (err != nil) != (tc.err != "") || err != nil && !strings.Contains(err.Error(), tc.err) {
			t.Errorf("%s: %v, %v, want %v, %q", tc.seed, got, err, tc.want, tc.err)
		}
	}
}

// However many addresses a seed has, each gets its turn, and few are tried at a time.
func TestAllAddressesOfASeedGetTheirTurn(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		const count = 3 * seeds.Most
		known := names{hosts: make(map[string][]netip.Addr), srv: make(map[string][]*net.SRV)}
		for i := range count {
			ip, host := netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}), fmt.Sprint("h", i)
			known.hosts["many"] = append(known.hosts["many"], ip)
			known.hosts[host] = []netip.Addr{ip}
			known.srv["service"] = append(known.srv["service"], &net.SRV{Target: host, Port: 7946})
		}
		known.srv["few"] = []*net.SRV{{Target: "many", Port: 1}, {Target: "h0", Port: 2}}
		c := harness.Quick("n1")
		c.Resolver = known
		n := harness.Start(t, c)
		for seed, want := range map[string]int{"many": count, "srv:service": count, "srv:few": count + 1} {
			seen := make(map[netip.AddrPort]bool)
			for range 200 { // one that is missed in all of them: 3 in 10^33
				addrs, err := harness.Joiner(n).Resolve(t.Context(), seed, gossip.DefaultPort, func([]netip.AddrPort) {})
				if err != nil || len(addrs) != seeds.Most {
					t.Fatalf("%s: %d addresses, %v", seed, len(addrs), err)
				}
				for _, a := range addrs {
					seen[a] = true
				}
			}
			if len(seen) != want {
				t.Errorf("%s: %d of %d addresses had their turn", seed, len(seen), want)
			}
		}
	})
}

// A seed that closes the stream because too many join through it is asked again,
// and nobody is told.
func TestBusySeedIsAskedAgainQuietly(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		seed := harness.Start(t, harness.Quick("seed"))
		var asked atomic.Int32
		busy := int32(joining.CrowdedTries - 1)
		front := harness.InFrontOf(t, seed, func() bool { return asked.Add(1) > busy })
		c := harness.Quick("n1")
		c.HealInterval = 0 // healing would sample the proxy too, and only Join's tries are to be counted
		n := harness.Start(t, c)
		res, err := n.Join(t.Context(), []string{front})
		if err != nil || len(res.Joined) != 1 || len(res.Failed) != 0 || asked.Load() != busy+1 {
			t.Errorf("got %+v, %v after %d tries, want success at try %d", res, err, asked.Load(), busy+1)
		}
		asked.Store(-1000)
		if _, err := n.Join(t.Context(), []string{front}); err == nil || !strings.Contains(err.Error(), "overloaded") {
			t.Errorf("a seed that stays busy: %v", err)
		}
		if tries := asked.Load() + 1000; tries != joining.CrowdedTries {
			t.Errorf("it was asked %d times, want %d", tries, joining.CrowdedTries)
		}
	})
}

func TestSeedsAreRemembered(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		n := harness.Start(t, harness.Quick("n1"))
		seeds := harness.Parts(n).Healer.Seeds
		other := harness.Start(t, harness.Quick("n2"))
		if _, err := n.Join(t.Context(), []string{"127.0.0.1:1"}); err == nil || len(seeds()) != 0 {
			t.Errorf("%v: %v is remembered of a join that failed", err, seeds())
		}
		given := append(harness.SeedOf(other), "127.0.0.1:1")
		for range 2 {
			if _, err := n.Join(t.Context(), append(slices.Clone(given), "no seed at all")); err != nil {
				t.Fatal(err)
			}
		}
		if diff := cmp.Diff(given, seeds()); diff != "" {
			t.Error(diff)
		}
		n.SetSeeds(slices.Repeat([]string{"x"}, 3*heal.MaxSeeds))
		if len(seeds()) != heal.MaxSeeds {
			t.Errorf("%d seeds are remembered", len(seeds()))
		}
		n.SetSeeds(nil)
		if len(seeds()) != 0 {
			t.Errorf("%v is left", seeds())
		}
	})
}

// Lies about where the others are leave a node alone that was given no seed: no address leads it back. Those who still hold it do.
func TestLoneNodeWithoutAnAddressIsFetched(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 3, nil)
		network := harness.NetworkOf(t)
		network.Partition(network.HostOf(nodes[0])) // or a refutation could overtake the second lie
		time.Sleep(20 * time.Millisecond)           // packets in flight arrive
		for _, n := range nodes[1:] {
			name := n.Self().Name
			harness.Arrive(t, nodes[0], deadAt(t, name, name, 50))
			harness.Eventually(t, func() error { return harness.WantState(nodes[0], name, membership.Left) })
			harness.Arrive(t, nodes[0], harness.AliveAt(t, name, 100))
			harness.Eventually(t, func() error {
				if m, _ := nodes[0].View().Member(name); int(m.Addr.Port()) != harness.SilentAt(t).Port {
					return fmt.Errorf("%s is held at %v", name, m.Addr)
				}
				return nil
			})
		}
		network.Heal()
		for _, n := range nodes {
			harness.Eventually(t, func() error {
				for _, other := range nodes {
					if m, _ := n.View().Member(other.Self().Name); m.State != membership.Alive || m.Addr != harness.Detector(other).Address() {
						return fmt.Errorf("%s holds %s %v at %v", n.Self().Name, m.Name, m.State, m.Addr)
					}
				}
				return nil
			})
		}
	})
}
