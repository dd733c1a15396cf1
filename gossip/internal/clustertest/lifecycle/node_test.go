package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/transport/transporttest"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// The life of a cluster, once on real sockets.
func TestClusterJoinsDetectsAndLeaves(t *testing.T) {
	nodes := harness.Cluster(t, 4, nil)
	if err := nodes[3].Close(); err != nil { // a crash, as the others see it
		t.Fatal(err)
	}
	for _, n := range nodes[:3] {
		harness.Eventually(t, func() error { return harness.WantCounts(n, 3, 1, 0) })
	}
	if err := nodes[2].Leave(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, n := range nodes[:2] {
		harness.Eventually(t, func() error { return harness.WantCounts(n, 2, 1, 1) })
	}
	if m, _ := nodes[0].View().Member("n3"); m.State != membership.Left || m.ForcedOut {
		t.Errorf("n3 after its leave: %+v", m)
	}
	if _, err := nodes[2].Join(t.Context(), harness.SeedOf(nodes[0])); !errors.Is(err, gossip.ErrLeft) {
		t.Errorf("join after leave: %v, want ErrLeft", err)
	}
}

func TestCrashedNodeComesBack(t *testing.T) {
	for _, tc := range []struct {
		name               string
		samePort, detected bool
	}{
		{"same address, held failed", true, true},
		{"same address, not noticed yet", true, false},
		{"another address, held failed", false, true},
		{"another address, not noticed yet", false, false},
	} {
		harness.RunVirtual(t, tc.name, func(t *testing.T) {
			nodes := harness.Cluster(t, 3, nil)
			c := harness.Quick("n3")
			if tc.samePort {
				c.Port = int(nodes[2].Self().Addr.Port())
			}
			nodes[2].Close()
			if tc.detected {
				for _, n := range nodes[:2] {
					harness.Eventually(t, func() error { return harness.WantCounts(n, 2, 1, 0) })
				}
			}
			again := harness.Start(t, c)
			if _, err := again.JoinUntil(t.Context(), harness.SeedOf(nodes[1]), nil); err != nil {
				t.Fatal(err)
			}
			for _, n := range []*gossip.Node{nodes[0], nodes[1], again} {
				harness.Eventually(t, func() error { return harness.WantCounts(n, 3, 0, 0) })
				if m, _ := n.View().Member("n3"); m.Addr != again.Self().Addr {
					t.Errorf("%s knows n3 at %v, it is at %v", harness.Name(n), m.Addr, again.Self().Addr)
				}
			}
		})
	}
}

// A newcomer must know of members that failed before it came: the engine does
// not tell it, our exchange of state does.
func TestNewcomerLearnsOfFailedMembers(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 3, nil)
		nodes[2].Close()
		harness.Eventually(t, func() error { return harness.WantCounts(nodes[0], 2, 1, 0) })
		n4 := harness.Start(t, harness.Quick("n4"))
		if _, err := n4.Join(t.Context(), harness.SeedOf(nodes[0])); err != nil {
			t.Fatal(err)
		}
		harness.Eventually(t, func() error { return harness.WantCounts(n4, 3, 1, 0) })
	})
}

func TestTagsReachEverybody(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 3, func(c *gossip.Config) { c.Tags = map[string]string{"role": "web"} })
		got, err := nodes[1].UpdateTags(t.Context(), map[string]string{"zone": "a"}, []string{"role"})
		if err != nil {
			t.Fatal(err)
		}
		want := map[string]string{"zone": "a"}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
		for _, n := range nodes {
			harness.Eventually(t, func() error {
				m, _ := n.View().Member("n2")
				if diff := cmp.Diff(want, m.Tags); diff != "" {
					return errors.New(diff)
				}
				return nil
			})
		}
		_, err = nodes[1].UpdateTags(t.Context(), map[string]string{"big": strings.Repeat("x", 600)}, nil)
		if err == nil || !strings.Contains(err.Error(), "tags are unchanged") {
			t.Errorf("tags that do not fit: %v", err)
		}
		if m := nodes[1].Self(); m.Tags["zone"] != "a" || len(m.Tags) != 1 {
			t.Errorf("tags after the refused change: %v", m.Tags)
		}
	})
}

// What the caller does with a returned value changes nothing in the node.
func TestReturnedValuesAreCopies(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		n := harness.Cluster(t, 1, func(c *gossip.Config) { c.Tags = map[string]string{"role": "web"} })[0]
		n.Self().Tags["role"] = "spoilt"
		n.View().Members()[0].Tags["role"] = "spoilt"
		for m := range n.View().All() {
			m.Tags["role"] = "spoilt"
		}
		if got := n.Self().Tags["role"]; got != "web" {
			t.Errorf("the tag became %q", got)
		}
	})
}

// A watcher goes on from a view: the next event is the first that the view does not have.
func TestWatchGoesOnFromAView(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 3, nil)
		for range 20 {
			view := nodes[0].View()
			w := nodes[0].Watch(view.Changes() + 1)
			if _, err := nodes[1].UpdateTags(t.Context(), map[string]string{"version": fmt.Sprint(view.Version())}, nil); err != nil {
				t.Fatal(err)
			}
			ev, err := w.Next(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			before, _ := view.Member(ev.Change.Member.Name)
			if ev.ID != view.Changes()+1 || ev.Change.Before != before.State {
				t.Fatalf("after a view with %d changes in which it is %+v, this is told: %+v", view.Changes(), before, ev)
			}
		}
	})
}

func TestSuspicionsAndIncarnationsShow(t *testing.T) {
	harness.InVirtualTime(t, testSuspicionsAndIncarnationsShow)
}

func testSuspicionsAndIncarnationsShow(t *testing.T) {
	nodes := harness.Cluster(t, 3, nil)
	w := nodes[0].Watch(0)
	nodes[2].Close()
	var kinds []string
	for {
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		ev, err := w.Next(ctx)
		cancel()
		if err != nil {
			t.Fatalf("after %v: %v", kinds, err)
		}
		if ev.Change.Member.Name != "n3" {
			continue
		}
		kinds = append(kinds, ev.Change.Kind.String())
		if ev.Change.Kind == membership.ChangeFailed {
			if len(ev.Change.By) == 0 {
				t.Error("the failure names no accuser")
			}
			break
		}
	}
	if diff := cmp.Diff([]string{"suspected", "failed"}, kinds); diff != "" {
		t.Error(diff)
	}
	if m, _ := nodes[0].View().Member("n2"); m.Incarnation == 0 {
		t.Error("the incarnation of n2 is not known")
	}
}

func TestAllowedNetworks(t *testing.T) {
	transporttest.NeedLoopbacks(t)
	c := harness.Quick("n1")
	c.Bind = "127.0.0.1"
	c.AllowedNetworks = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}
	if _, err := gossip.Start(t.Context(), c); err == nil || !strings.Contains(err.Error(), "own address 127.0.0.1 is in none of the allowed networks") {
		t.Errorf("own address outside: %v", err)
	}
	c.AllowedNetworks = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
	seed := harness.Start(t, c)
	other := harness.Quick("n2")
	other.Bind = "127.0.0.2"
	stranger := harness.Start(t, other)
	_, _ = stranger.Join(t.Context(), harness.SeedOf(seed))
	if got := seed.View().Len(); got != 1 {
		t.Errorf("a member from outside was let in: %d members", got)
	}
	if err := seed.Leave(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestBusyPort(t *testing.T) {
	n := harness.Start(t, harness.Quick("n1"))
	c := harness.Quick("n2")
	c.Port = int(n.Self().Addr.Port())
	_, err := gossip.Start(t.Context(), c)
	if err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf("busy port: %v", err)
	}
}

func TestAddressFamilies(t *testing.T) {
	loopback := "lo"
	if _, err := net.InterfaceByName("lo0"); err == nil {
		loopback = "lo0"
	}
	for _, tc := range []struct{ bind, advertise string }{
		{"::1", ""}, {"::", "::1"}, {"::", "127.0.0.1"}, {"0.0.0.0", "127.0.0.1"}, {loopback, ""},
	} {
		t.Run(tc.bind+" "+tc.advertise, func(t *testing.T) {
			if strings.Contains(tc.bind+tc.advertise, "::") && !hasIPv6(t) {
				t.Skip("SKIPPED: this machine has no IPv6 loopback address")
			}
			nodes := harness.Cluster(t, 3, func(c *gossip.Config) { c.Bind, c.Advertise, c.Insecure = tc.bind, tc.advertise, true })
			if a := nodes[0].Self().Addr.Addr(); a.IsUnspecified() || !a.IsLoopback() {
				t.Errorf("advertises %v", a)
			}
		})
	}
}

func hasIPv6(t *testing.T) bool {
	t.Helper()
	c := harness.Quick("v6")
	c.Bind = "::1"
	n, err := gossip.Start(t.Context(), c)
	if err != nil {
		return false
	}
	n.Close()
	return true
}

// The engine never sends what does not fit into a packet.
func TestSmallestPacketCarriesTheLargestMember(t *testing.T) {
	const maxNameLen = 128 // the limit of Config.Validate
	harness.InVirtualTime(t, func(t *testing.T) {
		tags := make(map[string]string)
		for i := range 2 {
			tags[fmt.Sprint("k", i)] = strings.Repeat("v", 230)
		}
		for {
			tags["fill"] += "v"
			if _, err := wire.EncodeTags(tags); err != nil {
				tags["fill"] = tags["fill"][1:]
				break
			}
		}
		ring, err := gossip.NewKeyring(harness.NewKey(t, 256))
		if err != nil {
			t.Fatal(err)
		}
		nodes := harness.Cluster(t, 2, func(c *gossip.Config) {
			c.PacketSize = 1024
			if err := c.Validate(); err != nil {
				t.Fatal(err)
			}
			c.Keyring = ring
			c.Cluster = strings.Repeat("c", 255)
			c.Name += strings.Repeat("x", maxNameLen-len(c.Name))
		})
		if _, err := nodes[1].UpdateTags(t.Context(), tags, nil); err != nil {
			t.Error(err)
		}
		c := harness.Quick("n1")
		c.PacketSize = 1023
		if c.Validate() == nil {
			t.Error("a smaller packet is accepted")
		}
	})
}
