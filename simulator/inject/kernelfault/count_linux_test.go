//go:build system

package kernelfault

import (
	"errors"
	"net"
	"net/netip"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

func countingTable(t *testing.T, h host) *Table {
	table, err := Open(Config{Namespace: int(h.ns), Count: true})
	need(t, "nftables", err)
	t.Cleanup(func() { _ = table.Close() })
	return table
}

// Both ends have each effect, as in a partition. One table runs them all, so its count must survive every change.
func TestEveryEffectCountsAPacketOnce(t *testing.T) {
	testtier.System(t)
	a, b := newPair(t)
	sender, receiver := countingTable(t, a), countingTable(t, b)
	want := map[*Table]uint64{}
	for _, addresses := range [][2]netip.Addr{{a.addr, b.addr}, {a.six, b.six}} {
		from, to := a.udp(t, addresses[0]), b.udp(t, addresses[1])
		listener := b.listen(t, addresses[1])
		for _, c := range []struct {
			effect  Effect
			ports   []uint16
			counter *Table // nil if the packets miss the fault
		}{
			{Effect{Cut: true}, nil, receiver},
			{Effect{Cut: true}, []uint16{port(from).Port(), port(to).Port()}, receiver},
			{Effect{Cut: true}, []uint16{1}, nil},
			{Effect{Reject: true}, nil, receiver},
			{Effect{Reset: true}, nil, receiver},
			{Effect{Loss: 0.5, Delay: time.Millisecond}, nil, receiver},
			{Effect{Duplicate: 1}, nil, sender},
		} {
			for table, peer := range map[*Table]netip.Addr{sender: addresses[1], receiver: addresses[0]} {
				change(t, table, []Fault{{ID: "f", Peers: []netip.Addr{peer}, Only: All, Ports: c.ports, Effect: c.effect, TTL: time.Minute}})
			}
			send(t, from, to, 20)
			want[c.counter] += 20
			if c.effect.Reset && !a.answers(t, listener, 10*time.Second) {
				want[receiver]++ // the SYN, but not the reset that answers it
			}
			received(t, to, quiet)
			for _, table := range []*Table{sender, receiver} {
				if got, err := table.Packets(); err != nil || got != want[table] {
					t.Fatalf("%v, %+v: %d packets, want %d: %v", addresses, c, got, want[table], err)
				}
			}
		}
	}
	if _, _, err := Clear(int(b.ns)); err != nil {
		t.Fatal(err)
	}
	if got, err := receiver.Packets(); err == nil {
		t.Errorf("a removed table has counted %d packets", got)
	}
}

func TestOverlappingFaultsAllCount(t *testing.T) {
	testtier.System(t)
	a, b := newPair(t)
	here, there := a.udp(t, a.addr), b.udp(t, b.addr)
	effects := []Effect{{Delay: time.Millisecond}, {Cut: true}, {Cut: true}, {Reject: true}, {Delay: time.Millisecond}}
	var tables []*Table
	for _, effect := range effects {
		table, peers := countingTable(t, a), []netip.Addr{b.addr}
		change(t, table, []Fault{
			{ID: "in", Peers: peers, Only: UDP, Effect: effect, TTL: time.Minute},
			{ID: "out", Peers: peers, Only: UDP, Effect: effect, TTL: time.Minute, Outbound: true},
		})
		tables = append(tables, table)
	}
	send(t, there, here, 7)
	send(t, here, there, 3)
	if n := received(t, here, quiet) + received(t, there, quiet); n > 0 {
		t.Errorf("%d packets have crossed the cuts", n)
	}
	for i, table := range tables {
		inbound, inErr := table.Packets()
		outbound, outErr := table.OutboundPackets()
		if err := errors.Join(inErr, outErr); err != nil || inbound != 7 || outbound != 3 {
			t.Errorf("%+v: %d and %d packets, want 7 and 3: %v", effects[i], inbound, outbound, err)
		}
	}
}

func TestMulticastReportsAreNotCounted(t *testing.T) {
	testtier.System(t)
	a, b := newPair(t)
	table := countingTable(t, a)
	change(t, table, []Fault{{ID: "f", Peers: []netip.Addr{b.addr}, Only: All, Effect: Effect{Cut: true}, TTL: time.Minute}})
	b.inside(t, func() error {
		for _, network := range []string{"ip4:igmp", "ip4:icmp"} {
			c, err := net.Dial(network, a.addr.String())
			if err != nil {
				return err
			}
			defer c.Close()
			if _, err := c.Write(make([]byte, 8)); err != nil {
				return err
			}
		}
		return nil
	})
	var packets uint64
	eventually(t, 10*time.Second, "the ICMP packet is counted", func() bool {
		packets, _ = table.Packets()
		return packets > 0
	})
	if packets != 1 {
		t.Errorf("%d packets, want 1", packets)
	}
}
