package harness

import (
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"go.uber.org/goleak"

	"heartbeat/gossip"
	"heartbeat/gossip/transport/transporttest"
	"heartbeat/membership"
)

// Host is where the nodes of these tests are, unless a test says otherwise.
var Host = transporttest.Host()

// Quick is the local profile with everything sped up, for tests that wait for
// a detection.
func Quick(name string) gossip.Config {
	c := gossip.Local()
	c.Bind = Host
	c.Name = name
	c.Port = 0
	c.ProbeInterval = 200 * time.Millisecond
	c.ProbeTimeout = 100 * time.Millisecond
	c.GossipInterval = 20 * time.Millisecond
	c.SuspicionMult = 2
	return c
}

// Start starts a node that is closed when the test ends. Within InVirtualTime, it is on the simulated network.
func Start(t *testing.T, c gossip.Config) *gossip.Node {
	t.Helper()
	log := io.Discard // a node without a logger runs fewer goroutines, so -v would change a replay
	if testing.Verbose() {
		log = t.Output()
	}
	c.Logger = zerolog.New(log).With().Str("node", c.Name).Logger()
	if v := NetworkOf(t); v != nil {
		v.attach(&c)
	}
	n, err := gossip.Start(t.Context(), c)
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

// SeedOf returns the node's address as a list of seeds.
func SeedOf(n *gossip.Node) []string { return []string{n.Self().Addr.String()} }

// Cluster starts nodes n1..nN, joined through n1.
func Cluster(t *testing.T, size int, edit func(*gossip.Config)) []*gossip.Node {
	t.Helper()
	nodes := make([]*gossip.Node, size)
	for i := range nodes {
		c := Quick(fmt.Sprintf("n%d", i+1))
		if edit != nil {
			edit(&c)
		}
		nodes[i] = Start(t, c)
		if i > 0 {
			if _, err := nodes[i].Join(t.Context(), SeedOf(nodes[0])); err != nil {
				t.Fatalf("join: %v", err)
			}
		}
	}
	for _, n := range nodes {
		Eventually(t, func() error { return WantCounts(n, size, 0, 0) })
	}
	return nodes
}

// WantCounts is a check for Eventually: the node's view has these numbers of members.
func WantCounts(n *gossip.Node, alive, failed, left int) error {
	v := n.View()
	got := [3]int{v.Count(membership.Alive), v.Count(membership.Failed), v.Count(membership.Left)}
	if want := [3]int{alive, failed, left}; got != want {
		return fmt.Errorf("%s sees alive/failed/left %v, want %v", Name(n), got, want)
	}
	return nil
}

// PollInterval is the resolution of Eventually.
const PollInterval = 5 * time.Millisecond

// Eventually polls until check succeeds; the deadline is far beyond what a
// loaded machine needs.
func Eventually(t *testing.T, check func() error) {
	t.Helper()
	deadline := time.Now().Add(30 * time.Second)
	tick := time.NewTicker(PollInterval)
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

// NewKey returns a random gossip key.
func NewKey(t *testing.T, bits int) string {
	t.Helper()
	key, err := gossip.GenerateKey(bits)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// Main runs a package's tests, and fails if they leave a goroutine behind.
func Main(m *testing.M) {
	// memberlist's Shutdown stops neither a probe in progress nor a relay's nack timer. Both end by their timeouts.
	const method = "github.com/hashicorp/memberlist.(*Memberlist)."
	goleak.VerifyTestMain(m,
		goleak.IgnoreTopFunction(method+"probeNode"), goleak.IgnoreTopFunction(method+"handleIndirectPing.func2"))
}
