package gossip

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/simulator/engine/virtual/fabric"
	"heartbeat/simulator/gossiptest"
)

// virtualNetwork gives the nodes of a test their addresses on a gossiptest.Network.
type virtualNetwork struct {
	*gossiptest.Network
	ports int // that were handed out
}

// networks maps each test in virtual time to its network.
var networks sync.Map

// networkOf returns nil for a test in real time.
func networkOf(t testing.TB) *virtualNetwork {
	found, _ := networks.Load(t)
	v, _ := found.(*virtualNetwork)
	return v
}

// inVirtualTime runs a test in which start, cluster, startPlain and listen use a simulated network instead of sockets.
func inVirtualTime(t *testing.T, test func(*testing.T)) {
	t.Helper()
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("HEARTBEAT_REPLAY_SEED"), "1"), 10, 64) // new seeds vary delays too
	if err != nil {
		t.Fatal(err)
	}
	gossiptest.Run(t, seed, func(t *testing.T, network *gossiptest.Network) {
		// A round trip takes longer than eventually's polling interval, so a test sees every state that lasts until a
		// response arrives.
		network.SetDelay(2 * pollInterval)
		networks.Store(t, &virtualNetwork{Network: network})
		t.Cleanup(func() { networks.Delete(t) })
		test(t)
	})
}

// runVirtual runs a subtest in virtual time.
func runVirtual(t *testing.T, name string, test func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { inVirtualTime(t, test) })
}

// bind returns the host at an address, where port 0 is an unused one. With the default IP address, each port gets an IP
// address of its own, so a node that restarts on its port returns to its host.
func (v *virtualNetwork) bind(ip string, port int) *gossiptest.Host {
	const firstPort = 1 << 15
	if port == 0 {
		v.ports++
		port = firstPort + v.ports
	}
	if ip == host {
		ip = fmt.Sprint("10.0.0.", port%256)
	}
	return v.Host(net.JoinHostPort(ip, fmt.Sprint(port)))
}

func (v *virtualNetwork) hostOf(n *Node) *gossiptest.Host { return v.Host(n.Self().Addr.String()) }

// newEndpoint returns the transport of a new host, for a test that wraps it.
func (v *virtualNetwork) newEndpoint() *fabric.Endpoint {
	return v.bind(host, 0).Transport().(*fabric.Endpoint)
}

// attach puts the node that c describes on the network.
func (v *virtualNetwork) attach(c *Config) {
	if c.Transport == nil {
		c.Transport = v.bind(c.Bind, c.Port).Transport()
	}
	began := time.Now()
	c.Clock = func() time.Duration { return time.Since(began) }
}

// startPlain starts upstream memberlist, which runs until the test ends.
func startPlain(t *testing.T, c *memberlist.Config) *memberlist.Memberlist {
	t.Helper()
	if v := networkOf(t); v != nil {
		c.Transport = v.bind(c.BindAddr, c.BindPort).Transport()
	}
	m, err := memberlist.Create(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Shutdown() })
	return m
}

type dialFunc func(ctx context.Context, network, addr string) (net.Conn, error)

// listen opens a TCP port until the test ends. The function that it returns dials from the same host.
func listen(t *testing.T, ip string, port int) (ln net.Listener, dial dialFunc) {
	t.Helper()
	var err error
	if v := networkOf(t); v != nil {
		h := v.bind(ip, port)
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
