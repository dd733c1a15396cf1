package kernelfault

import (
	"net/netip"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

// Both ends have each effect, as in a partition. One table runs them all, so its count must survive every change.
func TestEveryEffectCountsAPacketOnce(t *testing.T) {
	testtier.System(t)
	a, b := newPair(t)
	open := func(h host) *Table {
		table, err := Open(Config{Namespace: int(h.ns), Count: true})
		need(t, "nftables", err)
		t.Cleanup(func() { _ = table.Close() })
		return table
	}
	sender, receiver := open(a), open(b)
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
