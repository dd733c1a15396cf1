//go:build system

package kernelfault

import (
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

func TestEveryEffectKeepsToItsPorts(t *testing.T) {
	testtier.System(t)
	a, b := newPair(t)
	receiver, sender := newTable(t, b), newTable(t, a)
	for _, addresses := range [][2]netip.Addr{{a.addr, b.addr}, {a.six, b.six}} {
		from, to := addresses[0], addresses[1]
		listedA, listedB, otherA, otherB := a.udp(t, from), b.udp(t, to), a.udp(t, from), b.udp(t, to)
		ports := []uint16{port(listedA).Port(), port(listedB).Port()}
		for slices.Contains(ports, port(otherA).Port()) || slices.Contains(ports, port(otherB).Port()) {
			otherA, otherB = a.udp(t, from), b.udp(t, to) // the hosts choose their ports independently
		}
		const sent = 1000
		for _, c := range []struct {
			effect      Effect
			least, most int
		}{
			{Effect{Cut: true}, 0, 0},
			{Effect{Reject: true}, 0, 0},
			{Effect{Loss: 0.5}, 400, 600}, // a packet that is drawn for both of its ports would make that 250
			{Effect{Duplicate: 1}, 2 * sent, 2 * sent},
			{Effect{Delay: time.Minute}, 0, 0},
		} {
			table, peer := receiver, from
			if c.effect.Duplicate > 0 {
				table, peer = sender, to
			}
			change(t, table, []Fault{{ID: "f", Peers: []netip.Addr{peer}, Only: All, Ports: ports, Effect: c.effect, TTL: time.Minute}})
			for _, pair := range [][2]*net.UDPConn{{listedA, listedB}, {listedA, otherB}, {otherA, listedB}} {
				send(t, pair[0], pair[1], sent)
				if n := passed(t, pair[1], c.least); n < c.least || n > c.most {
					t.Errorf("%+v: %d of %d packets from %v arrive at %v", c.effect, n, sent, port(pair[0]), port(pair[1]))
				}
			}
			send(t, otherA, otherB, 10)
			if n := passed(t, otherB, 10); n != 10 {
				t.Errorf("%+v: %d of 10 packets arrive between other ports", c.effect, n)
			}
			change(t, table, nil, "f")
		}
	}
}

func TestPortsAreListed(t *testing.T) {
	testtier.System(t)
	a, b := newPair(t)
	fault := Fault{ID: "f", Peers: []netip.Addr{a.addr}, Ports: []uint16{7946, 80, 80}, Effect: Effect{Cut: true}, TTL: time.Minute}
	change(t, newTable(t, b), []Fault{fault})
	owned, err := List(int(b.ns))
	if err != nil || len(owned) != 1 || len(owned[0].Faults) != 1 || !slices.Equal(owned[0].Faults[0].Ports, []uint16{80, 7946}) {
		t.Errorf("%+v, %v", owned, err)
	}
}

func TestPacketsLostToAnotherTableAreCounted(t *testing.T) {
	testtier.System(t)
	a, b := newPair(t)
	table, other := newTable(t, b), newTable(t, b)
	ua, ub := a.udp(t, a.addr), b.udp(t, b.addr)
	change(t, table, []Fault{{ID: "f", Peers: []netip.Addr{a.addr}, Effect: Effect{Delay: time.Second}, TTL: time.Minute}})
	send(t, ua, ub, 100)
	if err := other.Close(); err != nil {
		t.Fatal(err)
	}
	arrived := 0
	eventually(t, 10*time.Second, "each packet has arrived or is counted", func() bool {
		arrived += received(t, ub, quiet)
		return arrived+int(table.Dropped()) == 100
	})
}
