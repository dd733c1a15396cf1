package gossip

import (
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"heartbeat/membership"
)

// impersonate closes the node and binds its ports. Nothing reads them, as if the process were stopped.
func impersonate(t *testing.T, n *Node) net.Listener {
	t.Helper()
	addr := n.Self().Addr.String()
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
	return tcp
}

func tolerantOfStalls(c *Config) {
	judging(c)
	c.VerdictStall, c.VerdictSilence, c.ProbeInterval, c.ProbeTimeout = time.Hour, time.Second, 600*time.Millisecond, 500*time.Millisecond
}

// outlastingStrayEvidence lets only evidence that is renewed delay a verdict beyond the tests' deadline. On a busy
// machine, one of the member's last packets can be read after the accusation, which costs memberlist's timeout.
func outlastingStrayEvidence(c *Config) {
	tolerantOfStalls(c)
	c.SuspicionMult = 10
}

// wantFailed explains a member that is still suspect.
func wantFailed(n *Node, name string) error {
	if err := wantState(n, name, membership.Failed); err != nil {
		return fmt.Errorf("%w; the journal of %s: %+v", err, n.cfg.Name, n.Journal(name))
	}
	return nil
}

func TestAcceptedConnectionDelaysTheVerdict(t *testing.T) {
	nodes := cluster(t, 3, tolerantOfStalls)
	impersonate(t, nodes[2])
	for _, n := range nodes[:2] {
		eventually(t, func() error {
			accepted := slices.ContainsFunc(n.Journal("n3"), func(e membership.Entry) bool { return e.Kind == membership.EntryAccepted })
			if c, _ := n.Case("n3"); !accepted || len(c.Testified) < 2 || c.Patience < 30*time.Second {
				return fmt.Errorf("%s: accepted = %v, case %+v", n.cfg.Name, accepted, c)
			}
			return wantState(n, "n3", membership.Suspect)
		})
	}
}

// A proxy in front of a dead container accepts connections and closes them. That is no stall.
func TestClosedConnectionDoesNotDelayTheVerdict(t *testing.T) {
	nodes := cluster(t, 3, outlastingStrayEvidence)
	proxy := impersonate(t, nodes[2])
	go func() {
		for conn, err := proxy.Accept(); err == nil; conn, err = proxy.Accept() {
			conn.Close()
		}
	}()
	for _, n := range nodes[:2] {
		eventually(t, func() error { return wantFailed(n, "n3") })
	}
}
