//go:build system

package kernelfault

import (
	"io"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/vishvananda/netlink"

	"heartbeat/simulator/testtier"
)

// send fails the test if the sender gets an error. Each effect has its own owner, so they must also add up.
func TestOutboundFaultsAreSilent(t *testing.T) {
	testtier.System(t)
	a, b := newPair(t)
	a.inside(t, func() error { return netlink.LinkSetUp(&netlink.Device{Name: "lo"}) })
	tables := []*Table{newTable(t, a), newTable(t, a)}
	const n, ms = 20, time.Millisecond
	for _, addresses := range [][2]netip.Addr{{a.addr, b.addr}, {a.six, b.six}} {
		here, there := a.udp(t, addresses[0]), b.udp(t, addresses[1])
		for _, c := range []struct {
			effects        []Effect
			sent, received int // of n packets in each direction, how many arrive
		}{
			{[]Effect{{Cut: true}}, 0, n},
			{[]Effect{{Reject: true}}, 0, n},
			{[]Effect{{Delay: ms}}, n, n},
			{[]Effect{{Duplicate: 1}}, n, 2 * n},
			{[]Effect{{Delay: ms}, {Delay: ms}}, n, n},
			{[]Effect{{Delay: ms}, {Cut: true}}, 0, n},
			{[]Effect{{Cut: true}, {Delay: ms}}, 0, n},
		} {
			for i, effect := range c.effects {
				change(t, tables[i], []Fault{{ID: "f", Peers: addresses[1:], Outbound: true, Effect: effect, TTL: time.Minute}})
			}
			send(t, here, there, n)
			send(t, there, here, n)
			if sent, received := passed(t, there, c.sent), passed(t, here, c.received); sent != c.sent || received != c.received {
				t.Errorf("%v, %+v: %d sent and %d received packets arrive", addresses, c, sent, received)
			}
			change(t, tables[1], nil, "f")
		}

		change(t, tables[0], []Fault{{ID: "f", Peers: addresses[1:], Outbound: true, Effect: Effect{Delay: ms}, TTL: time.Minute}})
		change(t, tables[1], []Fault{{ID: "f", Peers: addresses[1:], Effect: Effect{Duplicate: 1}, TTL: time.Minute}})
		if _, err := here.WriteToUDPAddrPort(make([]byte, 9000), port(there)); err != nil {
			t.Fatal(err)
		}
		if got := passed(t, there, 2); got != 2 {
			t.Errorf("%v: a delayed and duplicated datagram above the MTU arrives %d times", addresses, got)
		}
		change(t, tables[1], nil, "f")
	}
}

// Slow start needs about ten round trips for this transfer. If the held packets counted against the socket, it would
// need hundreds.
func TestOutboundDelayKeepsThroughput(t *testing.T) {
	testtier.System(t)
	a, b := newPair(t)
	const size, delay = 4 << 20, 100 * time.Millisecond
	change(t, newTable(t, a), []Fault{{ID: "f", Peers: []netip.Addr{b.addr}, Outbound: true, Effect: Effect{Delay: delay}, TTL: time.Minute}})
	var listener net.Listener
	b.inside(t, func() (err error) {
		listener, err = net.Listen("tcp", netip.AddrPortFrom(b.addr, 0).String())
		return err
	})
	defer listener.Close()
	began := time.Now()
	a.inside(t, func() error {
		sender, err := net.Dial("tcp", listener.Addr().String())
		if err == nil {
			go func() {
				defer sender.Close()
				_, _ = sender.Write(make([]byte, size))
			}()
		}
		return err
	})
	receiver, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer receiver.Close()
	_ = receiver.SetDeadline(began.Add(50 * delay))
	n, err := io.Copy(io.Discard, receiver)
	if took := time.Since(began); n != size || took < 2*delay {
		t.Errorf("%d of %d bytes arrive in %v: %v", n, size, took, err)
	}
}
