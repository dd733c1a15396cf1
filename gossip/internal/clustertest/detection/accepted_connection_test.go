package detection

import (
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/membership"
)

// impersonate adds the member n3, whose ports nothing reads, as if its process were stopped. The nodes learn of it only
// once the ports are bound and prepared, because a refused probe would prove a crash.
func impersonate(t *testing.T, nodes []*gossip.Node, prepare func(net.Listener)) {
	t.Helper()
	n := harness.Start(t, harness.Quick("n3"))
	addr, alive := n.Self().Addr.String(), aliveElsewhere(t, n, n.Self().Addr)
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	udp, err := net.ListenPacket("udp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { udp.Close() })
	tcp, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { tcp.Close() })
	prepare(tcp)
	for _, observer := range nodes {
		harness.Arrive(t, observer, alive)
	}
}

func tolerantOfStalls(c *gossip.Config) {
	judging(c)
	c.VerdictStall, c.VerdictSilence, c.ProbeInterval, c.ProbeTimeout = time.Hour, time.Second, 600*time.Millisecond, 500*time.Millisecond
}

// wantFailed explains a member that is still suspect.
func wantFailed(n *gossip.Node, name string) error {
	if err := harness.WantState(n, name, membership.Failed); err != nil {
		return fmt.Errorf("%w; the journal of %s: %+v", err, harness.Name(n), n.Journal(name))
	}
	return nil
}

func TestAcceptedConnectionDelaysTheVerdict(t *testing.T) {
	nodes := harness.Cluster(t, 2, tolerantOfStalls)
	impersonate(t, nodes, func(net.Listener) {})
	for _, n := range nodes {
		harness.Eventually(t, func() error {
			accepted := slices.ContainsFunc(n.Journal("n3"), func(e membership.Entry) bool { return e.Kind == membership.EntryAccepted })
			if c, _ := n.Case("n3"); !accepted || len(c.Testified) < 2 || c.Patience < 30*time.Second {
				return fmt.Errorf("%s: accepted = %v, case %+v", harness.Name(n), accepted, c)
			}
			return harness.WantState(n, "n3", membership.Suspect)
		})
	}
}

// A proxy in front of a dead container accepts connections and closes them. That is no stall.
func TestClosedConnectionDoesNotDelayTheVerdict(t *testing.T) {
	nodes := harness.Cluster(t, 2, tolerantOfStalls)
	impersonate(t, nodes, func(proxy net.Listener) {
		go func() {
			for conn, err := proxy.Accept(); err == nil; conn, err = proxy.Accept() {
				conn.Close()
			}
		}()
	})
	for _, n := range nodes {
		harness.Eventually(t, func() error { return wantFailed(n, "n3") })
	}
}
