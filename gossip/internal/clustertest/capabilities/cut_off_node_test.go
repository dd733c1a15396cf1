package capabilities

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
)

// machines are five nodes, each with a server at its address, and a network that can be cut.
type machines struct {
	t       *testing.T
	net     *gossiptest.Network
	nodes   []*gossip.Node
	servers []net.Listener
}

const machineCount = 5

// onMachines runs a test once the nodes have joined and all count as stable members.
func onMachines(t *testing.T, test func(*testing.T, *machines)) {
	t.Helper()
	gossiptest.Run(t, 1, func(t *testing.T, network *gossiptest.Network) {
		m := &machines{t: t, net: network}
		f := harness.NewFleet(t, network, 0, nil)
		for i := range machineCount {
			n := f.Start(fmt.Sprint("n", i+1), m.host(i, gossip.DefaultPort).Addr(), false)
			m.nodes, m.servers = append(m.nodes, n), append(m.servers, m.serve(i))
			t.Cleanup(func() { m.die(i) })
			if i > 0 {
				_, err := n.Join(t.Context(), []string{harness.FleetSeed})
				must(t, err)
			}
			must(t, n.PostService(gossip.Service{Name: "web", Port: 80, State: gossip.ServicePassing, NoneIsAll: true}))
		}
		time.Sleep(time.Minute)
		test(t, m)
	})
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// host returns one port of a machine. Each is a host of its own, so that gossip can be cut alone.
func (m *machines) host(i, port int) *gossiptest.Host {
	return m.net.Host(fmt.Sprintf("10.0.0.%d:%d", i+1, port))
}

func (m *machines) serve(i int) net.Listener {
	server, err := m.host(i, 80).Listen(80)
	must(m.t, err)
	go func() {
		for c, err := server.Accept(); err == nil; c, err = server.Accept() {
			c.Close()
		}
	}()
	return server
}

// split separates the first machines from the others. It replaces an earlier split, which 0 ends.
func (m *machines) split(first int) {
	var side []*gossiptest.Host
	for i := range first {
		side = append(side, m.host(i, gossip.DefaultPort), m.host(i, 80))
	}
	m.net.Partition(side...)
}

// cutFrom cuts a node off from one port of all machines.
func (m *machines) cutFrom(node, port int) {
	for i := range machineCount {
		m.net.Cut(m.host(node, gossip.DefaultPort), m.host(i, port))
	}
}

// isolate cuts a node off from all nodes and servers. Its own server stays reachable.
func (m *machines) isolate(node int) {
	m.cutFrom(node, gossip.DefaultPort)
	m.cutFrom(node, 80)
}

// list is where n1 sends traffic, with ! where no instance is well.
func (m *machines) list() string {
	var all []string
	for _, i := range m.nodes[0].Services().Of("web") {
		if i.Serving {
			all = append(all, i.Node+map[bool]string{true: "!"}[i.FailOpen])
		}
	}
	return strings.Join(all, " ")
}

// see waits until n1 sends traffic there, and to somebody all the time.
func (m *machines) see(when string, patience time.Duration, want string) {
	m.t.Helper()
	var got string
	for began := time.Now(); time.Since(began) < patience; time.Sleep(100 * time.Millisecond) {
		if got = m.list(); got == "" {
			m.t.Fatalf("%s: n1 has an empty list", when)
		}
		if got == want {
			return
		}
	}
	m.t.Fatalf("%s: n1 sends traffic to %q after %v, want %q", when, got, patience, want)
}

// keep sees n1 send traffic there all the time.
func (m *machines) keep(when string, d time.Duration, want string) {
	m.t.Helper()
	for began := time.Now(); time.Since(began) < d; time.Sleep(100 * time.Millisecond) {
		if got := m.list(); got != want {
			m.t.Fatalf("%s: n1 sends traffic to %q after %v, want %q", when, got, time.Since(began), want)
		}
	}
}

// die ends a machine.
func (m *machines) die(i int) { must(m.t, m.nodes[i].Close(), m.servers[i].Close()) }

// TestANodeThatIsCutOffAsksForItself lets n1 lose sight of more and more machines.
func TestANodeThatIsCutOffAsksForItself(t *testing.T) {
	onMachines(t, func(t *testing.T, m *machines) {
		m.see("at the beginning", time.Second, "n1 n2 n3 n4 n5")
		m.split(2)
		m.see("with n2 alone", time.Minute, "n1 n2")
		m.split(0)
		m.see("when all are back", time.Minute, "n1 n2 n3 n4 n5")
		if err := m.nodes[0].ClearService("web"); err != nil {
			t.Fatal(err)
		}
		m.see("without its own", 10*time.Second, "n2 n3 n4 n5")
		m.split(1)
		m.see("when it reaches nobody", time.Minute, "n2! n3! n4! n5!")
		began := time.Now()
		for ; m.nodes[0].Services().FrozenSince().IsZero(); m.keep("while it is cut off", time.Second, "n2! n3! n4! n5!") {
			if time.Since(began) > 20*time.Second {
				t.Fatal("n1 does not say since when it is cut off")
			}
		}
		m.split(0)
		m.see("when all are back again", time.Minute, "n2 n3 n4 n5")
	})
}

// TestTrafficWithoutGossip has a node hear no other for ten minutes, and reach their servers all the same: it keeps each for as long as that answers.
func TestTrafficWithoutGossip(t *testing.T) {
	testtier.System(t)
	onMachines(t, func(t *testing.T, m *machines) {
		m.see("at the beginning", time.Second, "n1 n2 n3 n4 n5")
		m.cutFrom(0, gossip.DefaultPort)
		m.keep("without gossip", 5*time.Minute, "n1 n2 n3 n4 n5")
		if got := m.nodes[0].View().Condition(); got != membership.Isolated {
			t.Errorf("n1 is %v", got)
		}
		m.die(3)
		m.see("without n4", 5*time.Second, "n1 n2 n3 n5")
		m.keep("in the second five minutes", 5*time.Minute, "n1 n2 n3 n5")
		m.net.Heal()
		m.keep("with the others again", time.Minute, "n1 n2 n3 n5")
	})
}
