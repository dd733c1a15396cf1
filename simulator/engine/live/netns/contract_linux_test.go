//go:build system

package netns

import (
	"net"
	"net/netip"
	"os"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/simulator/engine/live"
	"heartbeat/simulator/internal/contract"
	"heartbeat/simulator/testtier"
)

func TestNetworkContract(t *testing.T) {
	testtier.System(t)
	e, sc := newEngine(t), parse(t, contract.Scenario())
	plan, err := sc.Resolve(1)
	if err != nil {
		t.Fatal(err)
	}
	c, err := newCluster(t.Context(), e, sc)
	if err != nil {
		t.Fatal(err)
	}
	defer c.close()
	// n1's agent would otherwise use up the kernel's ration of ICMP errors for the observer's address.
	for _, namespace := range c.net.nodes {
		err := c.thread.in(namespace, func() error { return os.WriteFile("/proc/sys/net/ipv4/icmp_ratelimit", []byte("0"), 0) })
		if err != nil {
			t.Fatal(err)
		}
	}
	dial := func(network string, node int) (conn net.Conn, err error) {
		thread := newThread()
		defer thread.close()
		err = thread.in(c.net.nodes[0], func() (err error) {
			conn, err = net.DialTimeout(network, netip.AddrPortFrom(address(node), gossip.DefaultPort).String(), contract.Timeout)
			return err
		})
		return conn, err
	}
	peer := contract.Peer{
		Dial: func(node int) (net.Conn, error) { return dial("tcp", node) },
		Exchange: func(node int, packet []byte) error {
			conn, err := dial("udp", node)
			if err != nil {
				return err
			}
			return contract.RoundTrip(conn, packet)
		},
	}
	checked := false
	_, err = live.Play(t.Context(), plan, sc, c, func(at time.Duration) {
		if at >= contract.Settled && !checked {
			checked = true
			contract.Check(t, peer)
		}
	})
	if err != nil || !checked {
		t.Fatalf("checked: %v, error: %v", checked, err)
	}
}
