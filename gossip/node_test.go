package gossip

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/memberlist"
	"github.com/rs/zerolog"
	"go.uber.org/goleak"

	"heartbeat/gossip/internal/swim"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/transport/transporttest"
	"heartbeat/membership"
	"heartbeat/simulator/engine/virtual/fabric"
)

func TestMain(m *testing.M) {
	// memberlist's Shutdown stops neither a probe in progress nor a relay's nack timer. Both end by their timeouts.
	const method = "github.com/hashicorp/memberlist.(*Memberlist)."
	goleak.VerifyTestMain(m,
		goleak.IgnoreTopFunction(method+"probeNode"), goleak.IgnoreTopFunction(method+"handleIndirectPing.func2"))
}

// host is where the nodes of these tests are, unless a test says otherwise.
var host = transporttest.Host()

// quick is the local profile with everything sped up, for tests that wait for
// a detection.
func quick(name string) Config {
	c := Local()
	c.Bind = host
	c.Name = name
	c.Port = 0
	c.ProbeInterval = 200 * time.Millisecond
	c.ProbeTimeout = 100 * time.Millisecond
	c.GossipInterval = 20 * time.Millisecond
	c.SuspicionMult = 2
	return c
}

func start(t *testing.T, c Config) *Node {
	t.Helper()
	log := io.Discard // a node without a logger runs fewer goroutines, so -v would change a replay
	if testing.Verbose() {
		log = t.Output()
	}
	c.Logger = zerolog.New(log).With().Str("node", c.Name).Logger()
	if v := networkOf(t); v != nil {
		v.attach(&c)
	}
	n, err := Start(t.Context(), c)
	if err != nil {
		t.Fatalf("start %s: %v", c.Name, err)
	}
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Errorf("close %s: %v", c.Name, err)
		}
	})
	return n
}

func seedOf(n *Node) []string { return []string{n.Self().Addr.String()} }

// cluster starts nodes n1..nN, joined through n1.
func cluster(t *testing.T, size int, edit func(*Config)) []*Node {
	t.Helper()
	nodes := make([]*Node, size)
	for i := range nodes {
		c := quick(fmt.Sprintf("n%d", i+1))
		if edit != nil {
			edit(&c)
		}
		nodes[i] = start(t, c)
		if i > 0 {
			if _, err := nodes[i].Join(t.Context(), seedOf(nodes[0])); err != nil {
				t.Fatalf("join: %v", err)
			}
		}
	}
	for _, n := range nodes {
		eventually(t, func() error { return wantCounts(n, size, 0, 0) })
	}
	return nodes
}

func wantCounts(n *Node, alive, failed, left int) error {
	v := n.View()
	got := [3]int{v.Count(membership.Alive), v.Count(membership.Failed), v.Count(membership.Left)}
	if want := [3]int{alive, failed, left}; got != want {
		return fmt.Errorf("%s sees alive/failed/left %v, want %v", n.cfg.Name, got, want)
	}
	return nil
}

const pollInterval = 5 * time.Millisecond

// eventually polls until check succeeds; the deadline is far beyond what a
// loaded machine needs.
func eventually(t *testing.T, check func() error) {
	t.Helper()
	deadline := time.Now().Add(30 * time.Second)
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		err := check()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("still not so after 30 s: %v", err)
		}
		<-tick.C
	}
}

// The life of a cluster, once on real sockets.
func TestClusterJoinsDetectsAndLeaves(t *testing.T) {
	nodes := cluster(t, 4, nil)
	if err := nodes[3].Close(); err != nil { // a crash, as the others see it
		t.Fatal(err)
	}
	for _, n := range nodes[:3] {
		eventually(t, func() error { return wantCounts(n, 3, 1, 0) })
	}
	if err := nodes[2].Leave(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, n := range nodes[:2] {
		eventually(t, func() error { return wantCounts(n, 2, 1, 1) })
	}
	if m, _ := nodes[0].View().Member("n3"); m.State != membership.Left || m.ForcedOut {
		t.Errorf("n3 after its leave: %+v", m)
	}
	if _, err := nodes[2].Join(t.Context(), seedOf(nodes[0])); !errors.Is(err, ErrLeft) {
		t.Errorf("join after leave: %v, want ErrLeft", err)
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
	inVirtualTime(t, func(t *testing.T) {
		nodes := cluster(t, 3, nil)
		c := quick("n4")
		m := &mute{Endpoint: networkOf(t).newEndpoint()}
		c.Transport = m
		leaver := start(t, c)
		if _, err := leaver.Join(t.Context(), seedOf(nodes[0])); err != nil {
			t.Fatal(err)
		}
		for _, n := range append(nodes, leaver) {
			eventually(t, func() error { return wantCounts(n, 4, 0, 0) })
		}
		m.silent.Store(true)
		if err := leaver.Leave(t.Context()); err != nil {
			t.Errorf("leave: %v", err)
		}
		leaver.Close()
		for _, n := range nodes {
			eventually(t, func() error { return wantCounts(n, 3, 0, 1) })
		}
	})
}

// When all leave at once, as when a whole cluster is stopped, nobody is left to
// hear of it, and that is no failure.
func TestAllLeaveAtOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		nodes := cluster(t, 3, nil)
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
		runVirtual(t, tc.name, func(t *testing.T) {
			nodes := cluster(t, 3, nil)
			c := quick("n3")
			if tc.samePort {
				c.Port = int(nodes[2].Self().Addr.Port())
			}
			nodes[2].Close()
			if tc.detected {
				for _, n := range nodes[:2] {
					eventually(t, func() error { return wantCounts(n, 2, 1, 0) })
				}
			}
			again := start(t, c)
			if _, err := again.JoinUntil(t.Context(), seedOf(nodes[1]), nil); err != nil {
				t.Fatal(err)
			}
			for _, n := range []*Node{nodes[0], nodes[1], again} {
				eventually(t, func() error { return wantCounts(n, 3, 0, 0) })
				if m, _ := n.View().Member("n3"); m.Addr != again.Self().Addr {
					t.Errorf("%s knows n3 at %v, it is at %v", n.cfg.Name, m.Addr, again.Self().Addr)
				}
			}
		})
	}
}

// A newcomer must know of members that failed before it came: the engine does
// not tell it, our exchange of state does.
func TestNewcomerLearnsOfFailedMembers(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		nodes := cluster(t, 3, nil)
		nodes[2].Close()
		eventually(t, func() error { return wantCounts(nodes[0], 2, 1, 0) })
		n4 := start(t, quick("n4"))
		if _, err := n4.Join(t.Context(), seedOf(nodes[0])); err != nil {
			t.Fatal(err)
		}
		eventually(t, func() error { return wantCounts(n4, 3, 1, 0) })
	})
}

func TestForceLeave(t *testing.T) { inVirtualTime(t, testForceLeave) }

func testForceLeave(t *testing.T) {
	nodes := cluster(t, 4, nil)
	if err := nodes[0].ForceLeave(t.Context(), "n9", false); !errors.Is(err, ErrNoSuchMember) {
		t.Errorf("unknown member: %v", err)
	}
	if err := nodes[0].ForceLeave(t.Context(), "n2", false); !errors.Is(err, ErrNotFailed) {
		t.Errorf("member that is alive: %v", err)
	}
	nodes[3].Close()
	for _, n := range nodes[:3] {
		eventually(t, func() error { return wantCounts(n, 3, 1, 0) })
	}
	if err := nodes[1].ForceLeave(t.Context(), "n4", false); err != nil {
		t.Fatal(err)
	}
	if err := wantCounts(nodes[1], 3, 0, 1); err != nil {
		t.Errorf("right after the call: %v", err)
	}
	for _, n := range nodes[:3] {
		eventually(t, func() error { return wantCounts(n, 3, 0, 1) })
	}
	if m, _ := nodes[0].View().Member("n4"); !m.ForcedOut {
		t.Errorf("n4 is not marked as forced out: %+v", m)
	}
	if err := nodes[2].ForceLeave(t.Context(), "n4", true); err != nil {
		t.Fatal(err)
	}
	for _, n := range nodes[:3] {
		eventually(t, func() error { return wantCounts(n, 3, 0, 0) })
	}
}

func TestTagsReachEverybody(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		nodes := cluster(t, 3, func(c *Config) { c.Tags = map[string]string{"role": "web"} })
		got, err := nodes[1].UpdateTags(t.Context(), map[string]string{"zone": "a"}, []string{"role"})
		if err != nil {
			t.Fatal(err)
		}
		want := map[string]string{"zone": "a"}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
		for _, n := range nodes {
			eventually(t, func() error {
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
	inVirtualTime(t, func(t *testing.T) {
		n := cluster(t, 1, func(c *Config) { c.Tags = map[string]string{"role": "web"} })[0]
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
	inVirtualTime(t, func(t *testing.T) {
		nodes := cluster(t, 3, nil)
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
	inVirtualTime(t, testSuspicionsAndIncarnationsShow)
}

func testSuspicionsAndIncarnationsShow(t *testing.T) {
	nodes := cluster(t, 3, nil)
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

func TestJoinRefusals(t *testing.T) {
	key := func() *Keyring {
		text, err := GenerateKey(256)
		if err != nil {
			t.Fatal(err)
		}
		k, err := NewKeyring(text)
		if err != nil {
			t.Fatal(err)
		}
		return k
	}
	keyA, keyB := key(), key()
	free := quick("free")
	closedPort := start(t, free)
	nobody := closedPort.Self().Addr.String()
	closedPort.Close()
	for _, tc := range []struct {
		name         string
		seed, joiner func(*Config)
		seeds        []string
		want         string
	}{
		{name: "cluster", seed: func(c *Config) { c.Cluster = "blue" }, joiner: func(c *Config) { c.Cluster = "green" }, want: "another cluster: compare cluster.name"},
		{name: "no cluster", seed: func(c *Config) { c.Cluster = "blue" }, want: "another cluster: compare cluster.name"},
		{name: "wrong key", seed: func(c *Config) { c.Keyring = keyA }, joiner: func(c *Config) { c.Keyring = keyB }, want: "another encryption key"},
		{name: "key missing here", seed: func(c *Config) { c.Keyring = keyA }, want: "give this node the cluster's keyring"},
		{name: "key missing there", joiner: func(c *Config) { c.Keyring = keyA }, want: "it answered in plain text"},
		{name: "nobody", seeds: []string{nobody}, want: "nothing listens there"},
		{name: "unresolvable", seeds: []string{"no-such-host.invalid"}, want: "cannot be resolved"},
		{name: "nonsense", seeds: []string{"a:b:c"}, want: "is not host, host:port or [IPv6]:port"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			a, b := quick("a"), quick("b")
			if tc.seed != nil {
				tc.seed(&a)
			}
			if tc.joiner != nil {
				tc.joiner(&b)
			}
			seed, joiner := start(t, a), start(t, b)
			seeds := tc.seeds
			if seeds == nil {
				seeds = seedOf(seed)
			}
			res, err := joiner.Join(t.Context(), seeds)
			if err == nil || !strings.Contains(err.Error(), tc.want) {
				t.Fatalf("join: %v, want %q", err, tc.want)
			}
			var se *SeedError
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
	inVirtualTime(t, func(t *testing.T) {
		nodes := cluster(t, 2, nil)
		double := start(t, quick("n2"))
		w := nodes[0].Watch(0)
		_, err := double.Join(t.Context(), seedOf(nodes[0]))
		if !errors.Is(err, ErrNameConflict) || !strings.Contains(err.Error(), "give this node") {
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
	inVirtualTime(t, func(t *testing.T) {
		n := start(t, quick("n1"))
		res, err := n.Join(t.Context(), seedOf(n))
		if err != nil || len(res.Joined) != 0 {
			t.Errorf("got %+v, %v; the first node of a cluster is no failure", res, err)
		}
	})
}

// An address may lead back to the node by a way that it cannot know, such as a service's in front of all nodes. That is no cluster either.
func TestJoinThroughItselfByAnotherAddress(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		n := start(t, quick("n1"))
		seed := inFrontOf(t, n, func() bool { return true })
		if res, err := n.Join(t.Context(), []string{seed}); err != nil || len(res.Joined) != 0 {
			t.Errorf("got %+v, %v, want nobody joined", res, err)
		}
	})
}

// A seed without a port means the node's own one, which a cluster mostly shares, and 7946 where nobody else has that.
func TestSeedsWithoutAPort(t *testing.T) {
	transporttest.NeedLoopbacks(t)
	const own = 17946
	at := func(name, ip string, port int) *Node {
		c := quick(name)
		c.Bind, c.Port, c.HealInterval = ip, port, 0
		return start(t, c)
	}
	// The ports are given, so each process needs its own hosts. On the seeded runtime, all would draw the same ones.
	network := fmt.Sprintf("127.%d.%d.", 64+os.Getpid()/256%128, os.Getpid()%256)
	shared, single, alone, empty := network+"1", network+"2", network+"3", network+"4"
	first := at("first", shared, DefaultPort)
	sharing := at("sharing", shared, own)
	at("other", single, DefaultPort)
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
	eventually(t, func() error { return wantCounts(first, 2, 0, 0) })
	if port := sharing.joins.SeedPort(); port != DefaultPort {
		t.Errorf("healing looks at port %d", port)
	}
}

func TestJoinUntilRetriesUntilTheSeedIsThere(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		probe := start(t, quick("probe"))
		port := int(probe.Self().Addr.Port())
		probe.Close()
		n := start(t, quick("n2"))
		c := quick("n1")
		c.Port = port
		var seed *Node
		res, err := n.JoinUntil(t.Context(), seedOf(probe), func(attempt int, wait time.Duration, err error) {
			if attempt == 1 {
				seed = start(t, c)
			}
			if wait < 250*time.Millisecond || wait > 30*time.Second {
				t.Errorf("attempt %d waits %v", attempt, wait)
			}
		})
		if err != nil || len(res.Joined) != 1 || seed == nil {
			t.Fatalf("got %+v, %v", res, err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := n.JoinUntil(ctx, []string{"127.0.0.1:1"}, nil); !errors.Is(err, context.Canceled) {
			t.Errorf("canceled: %v", err)
		}
	})
}

func TestCloseEndsOperationsAndWatchers(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		n := start(t, quick("n1"))
		w := n.Watch(1)
		n.Close()
		if err := n.Close(); err != nil {
			t.Errorf("second close: %v", err)
		}
		if ev, err := w.Next(t.Context()); err != nil || ev.Change.Kind != membership.ChangeJoined {
			t.Errorf("the event from before the close: %+v, %v", ev, err)
		}
		if _, err := w.Next(t.Context()); !errors.Is(err, ErrClosed) {
			t.Errorf("after the last event: %v, want ErrClosed", err)
		}
		if _, err := n.Join(t.Context(), []string{"127.0.0.1:1"}); !errors.Is(err, ErrClosed) {
			t.Errorf("join: %v", err)
		}
		if err := n.Leave(t.Context()); !errors.Is(err, ErrClosed) {
			t.Errorf("leave: %v", err)
		}
		if n.View().Len() != 1 {
			t.Error("the last view is gone")
		}
	})
}

// The engine alone would keep the probe of an unresponsive member alive after
// its shutdown for as long as ProbeInterval allows.
func TestCloseEndsAProbeUnderWay(t *testing.T) {
	for _, encrypted := range []bool{false, true} {
		runVirtual(t, fmt.Sprintf("encrypted=%v", encrypted), func(t *testing.T) {
			before := goleak.IgnoreCurrent()
			var ring *Keyring
			if encrypted {
				text, _ := GenerateKey(128)
				ring, _ = NewKeyring(text)
			}
			nodes := cluster(t, 2, func(c *Config) {
				c.Keyring = ring
				c.ProbeInterval, c.ProbeTimeout = 4*time.Second, 3900*time.Millisecond
			})
			nodes[1].Close()
			n := nodes[0]
			eventually(t, func() error { return waiting(n) })
			n.Close()
			goleak.VerifyNone(t, before)
		})
	}
}

// waiting is nil while a ping of the node waits for its ack.
func waiting(n *Node) error {
	if len(n.parts().Tap.Pings.Open(time.Hour)) == 0 {
		return errors.New("no ping is waiting")
	}
	return nil
}

// One that waits is not forgotten over many that are answered meanwhile.
func TestCloseEndsAPingThatManyFollowed(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		other := start(t, quick("n2"))
		c := quick("n1")
		c.ProbeInterval, c.ProbeTimeout = time.Minute, 50*time.Second
		n := start(t, c)
		n.detector.Go(func(context.Context) { _, _ = n.parts().Memberlist.Ping("silent", silentAt(t)) })
		eventually(t, func() error { return waiting(n) })
		for range 2 * peers.MaxPings {
			if _, err := n.parts().Memberlist.Ping("n2", net.UDPAddrFromAddrPort(other.Self().Addr)); err != nil {
				t.Fatal(err)
			}
		}
		began := time.Now()
		_ = n.Close()
		if took := time.Since(began); took > 40*time.Second {
			t.Errorf("closing took %v", took)
		}
	})
}

func TestAllowedNetworks(t *testing.T) {
	transporttest.NeedLoopbacks(t)
	c := quick("n1")
	c.Bind = "127.0.0.1"
	c.AllowedNetworks = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}
	if _, err := Start(t.Context(), c); err == nil || !strings.Contains(err.Error(), "own address 127.0.0.1 is in none of the allowed networks") {
		t.Errorf("own address outside: %v", err)
	}
	c.AllowedNetworks = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
	seed := start(t, c)
	other := quick("n2")
	other.Bind = "127.0.0.2"
	stranger := start(t, other)
	_, _ = stranger.Join(t.Context(), seedOf(seed))
	if got := seed.View().Len(); got != 1 {
		t.Errorf("a member from outside was let in: %d members", got)
	}
	if err := seed.Leave(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestBusyPort(t *testing.T) {
	n := start(t, quick("n1"))
	c := quick("n2")
	c.Port = int(n.Self().Addr.Port())
	_, err := Start(t.Context(), c)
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
			nodes := cluster(t, 3, func(c *Config) { c.Bind, c.Advertise, c.Insecure = tc.bind, tc.advertise, true })
			if a := nodes[0].Self().Addr.Addr(); a.IsUnspecified() || !a.IsLoopback() {
				t.Errorf("advertises %v", a)
			}
		})
	}
}

func hasIPv6(t *testing.T) bool {
	t.Helper()
	c := quick("v6")
	c.Bind = "::1"
	n, err := Start(t.Context(), c)
	if err != nil {
		return false
	}
	n.Close()
	return true
}

func (n *Node) parts() swim.Parts { return n.detector.Parts() }
