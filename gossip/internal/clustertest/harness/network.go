package harness

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip"
	"heartbeat/simulator/engine/virtual/fabric"
	"heartbeat/simulator/gossiptest"
)

// VirtualNetwork gives the nodes of a test their addresses on a gossiptest.Network.
type VirtualNetwork struct {
	*gossiptest.Network
	ports int // that were handed out
}

// networks maps each test in virtual time to its network.
var networks sync.Map

// NetworkOf returns nil for a test in real time.
func NetworkOf(t testing.TB) *VirtualNetwork {
	found, _ := networks.Load(t)
	v, _ := found.(*VirtualNetwork)
	return v
}

// InVirtualTime runs a test in which Start, Cluster, StartPlain and Listen use a simulated network instead of sockets.
func InVirtualTime(t *testing.T, test func(*testing.T)) {
	t.Helper()
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("HEARTBEAT_REPLAY_SEED"), "1"), 10, 64) // new seeds vary delays too
	if err != nil {
		t.Fatal(err)
	}
	gossiptest.Run(t, seed, func(t *testing.T, network *gossiptest.Network) {
		// A round trip takes longer than Eventually's polling interval, so a test sees every state that lasts until a
		// response arrives.
		network.SetDelay(2 * PollInterval)
		networks.Store(t, &VirtualNetwork{Network: network})
		t.Cleanup(func() { networks.Delete(t) })
		test(t)
	})
}

// RunVirtual runs a subtest in virtual time.
func RunVirtual(t *testing.T, name string, test func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { InVirtualTime(t, test) })
}

// Bind returns the host at an address, where port 0 is an unused one. With the default IP address, each port gets an IP
// address of its own, so a node that restarts on its port returns to its host.
func (v *VirtualNetwork) Bind(ip string, port int) *gossiptest.Host {
	const firstPort = 1 << 15
	if port == 0 {
		v.ports++
		port = firstPort + v.ports
	}
	if ip == Host {
		ip = fmt.Sprint("10.0.0.", port%256)
	}
	return v.Host(net.JoinHostPort(ip, fmt.Sprint(port)))
}

func (v *VirtualNetwork) HostOf(n *gossip.Node) *gossiptest.Host {
	return v.Host(n.Self().Addr.String())
}

// NewEndpoint returns the transport of a new host, for a test that wraps it.
func (v *VirtualNetwork) NewEndpoint() *fabric.Endpoint {
	return v.Bind(Host, 0).Transport().(*fabric.Endpoint)
}

// attach puts the node that c describes on the network.
func (v *VirtualNetwork) attach(c *gossip.Config) {
	if c.Transport == nil {
		c.Transport = v.Bind(c.Bind, c.Port).Transport()
	}
	began := time.Now()
	c.Clock = func() time.Duration { return time.Since(began) }
}

// StartPlain starts upstream memberlist, which runs until the test ends.
func StartPlain(t *testing.T, c *memberlist.Config) *memberlist.Memberlist {
	t.Helper()
	if v := NetworkOf(t); v != nil {
		c.Transport = v.Bind(c.BindAddr, c.BindPort).Transport()
	}
	m, err := memberlist.Create(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Shutdown() })
	return m
}

type DialFunc func(ctx context.Context, network, addr string) (net.Conn, error)

// Listen opens a TCP port until the test ends. The function that it returns dials from the same host.
func Listen(t *testing.T, ip string, port int) (ln net.Listener, dial DialFunc) {
	t.Helper()
	var err error
	if v := NetworkOf(t); v != nil {
		h := v.Bind(ip, port)
		ln, err = h.Listen(netip.MustParseAddrPort(h.Addr()).Port())
		dial = h.Dial
	} else {
		ln, err = net.Listen("tcp", net.JoinHostPort(ip, fmt.Sprint(port)))
		dial = new(net.Dialer).DialContext
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	return ln, dial
}

// InFrontOf returns an address whose streams lead to the node, when pass lets them.
func InFrontOf(t *testing.T, n *gossip.Node, pass func() bool) string {
	t.Helper()
	return ForwardTCP(t, Host, 0, n.Self().Addr.String(), pass)
}

// ForwardTCP listens at an address, forwards the streams that pass lets through, and returns the address.
func ForwardTCP(t *testing.T, ip string, port int, to string, pass func() bool) string {
	t.Helper()
	front, dial := Listen(t, ip, port)
	go func() {
		for {
			conn, err := front.Accept()
			if err != nil {
				return
			}
			if !pass() {
				conn.Close()
				continue
			}
			back, err := dial(t.Context(), "tcp", to)
			if err != nil {
				conn.Close()
				continue
			}
			go func() { defer back.Close(); _, _ = io.Copy(back, conn) }()
			go func() { defer conn.Close(); _, _ = io.Copy(conn, back) }()
		}
	}()
	return front.Addr().String()
}
