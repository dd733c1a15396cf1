package gossip_test

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/membership"
	"heartbeat/simulator/fabric"
	"heartbeat/simulator/virtual/bubble"
)

// machines are five nodes, each with a server at its address, and a network that can be cut.
type machines struct {
	t       *testing.T
	nodes   []*gossip.Node
	servers []*fabric.Endpoint
}

const machineCount = 5

// startMachines joins the nodes and waits until all count as members that are there to stay. To cut, the servers are nodes of their own, behind the others.
func startMachines(ctx context.Context, t *testing.T, cut func(from, to int) bool) *machines {
	net := fabric.New(fabric.Config{Links: func(from, to int, _ fabric.Proto) fabric.Link {
		return fabric.Link{Delay: time.Millisecond, Cut: cut(from, to)}
	}})
	m := &machines{t: t}
	began := time.Now()
	for i := range machineCount {
		listen := func(node int, port uint16) *fabric.Endpoint {
			e, err := net.Listen(node, netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 1)}), port))
			if err != nil {
				t.Fatal(err)
			}
			return e
		}
		server := listen(machineCount+i, 80)
		go func() {
			for {
				select {
				case c := <-server.StreamCh():
					c.Close()
				case <-ctx.Done():
					return
				}
			}
		}()
		cfg := gossip.LAN()
		cfg.Name, cfg.Transport = fmt.Sprint("n", i+1), listen(i, 7946)
		cfg.Clock = func() time.Duration { return time.Since(began) }
		n, err := gossip.Start(ctx, cfg)
		if err != nil {
			t.Fatal(err)
		}
		if i > 0 {
			if _, err := n.Join(ctx, []string{"10.0.0.1:7946"}); err != nil {
				t.Fatal(err)
			}
		}
		if err := n.PostService(gossip.Service{Name: "web", Port: 80, State: gossip.ServicePassing}); err != nil {
			t.Fatal(err)
		}
		m.nodes, m.servers = append(m.nodes, n), append(m.servers, server)
	}
	time.Sleep(time.Minute)
	return m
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

// die ends machines.
func (m *machines) die(which ...int) {
	for _, i := range which {
		if err := errors.Join(m.nodes[i].Close(), m.servers[i].Shutdown()); err != nil {
			m.t.Error(err)
		}
	}
}

// TestANodeThatIsCutOffAsksForItself lets n1 lose sight of more and more machines.
func TestANodeThatIsCutOffAsksForItself(t *testing.T) {
	err := bubble.Run(t, func(ctx context.Context) error {
		var cut atomic.Int32 // those below are apart from the others
		m := startMachines(ctx, t, func(from, to int) bool {
			return (from%machineCount < int(cut.Load())) != (to%machineCount < int(cut.Load()))
		})
		m.see("at the beginning", time.Second, "n1 n2 n3 n4 n5")
		cut.Store(2)
		m.see("with n2 alone", time.Minute, "n1 n2")
		cut.Store(0)
		m.see("when all are back", time.Minute, "n1 n2 n3 n4 n5")
		if err := m.nodes[0].ClearService("web"); err != nil {
			t.Fatal(err)
		}
		m.see("without its own", 10*time.Second, "n2 n3 n4 n5")
		cut.Store(1)
		m.see("when it reaches nobody", time.Minute, "n2! n3! n4! n5!")
		began := time.Now()
		for ; m.nodes[0].Services().FrozenSince().IsZero(); m.keep("while it is cut off", time.Second, "n2! n3! n4! n5!") {
			if time.Since(began) > 20*time.Second {
				t.Fatal("n1 does not say since when it is cut off")
			}
		}
		cut.Store(0)
		m.see("when all are back again", time.Minute, "n2 n3 n4 n5")
		m.die(0, 1, 2, 3, 4)
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

// TestTrafficWithoutGossip has a node hear no other for ten minutes, and reach their servers all the same: it keeps each for as long as that answers.
func TestTrafficWithoutGossip(t *testing.T) {
	err := bubble.Run(t, func(ctx context.Context) error {
		var cut atomic.Bool
		m := startMachines(ctx, t, func(from, to int) bool {
			return cut.Load() && from < machineCount && to < machineCount && (from == 0) != (to == 0)
		})
		m.see("at the beginning", time.Second, "n1 n2 n3 n4 n5")
		cut.Store(true)
		m.keep("without gossip", 5*time.Minute, "n1 n2 n3 n4 n5")
		if got := m.nodes[0].View().Condition(); got != membership.Isolated {
			t.Errorf("n1 is %v", got)
		}
		m.die(3)
		m.see("without n4", 5*time.Second, "n1 n2 n3 n5")
		m.keep("in the second five minutes", 5*time.Minute, "n1 n2 n3 n5")
		cut.Store(false)
		m.keep("with the others again", time.Minute, "n1 n2 n3 n5")
		m.die(0, 1, 2, 4)
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
