package service

import (
	"fmt"
	"net/netip"
	"testing"

	"heartbeat/membership"
)

// A thousand members with five services each.
func BenchmarkFind(b *testing.B) {
	members := make(map[string]*membership.Member)
	var slots []Slot
	for i := range 1000 {
		m := &membership.Member{Name: fmt.Sprintf("node-%04d", i), Addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i / 250), byte(i % 250)}), 7946), State: membership.Alive}
		members[m.Name] = m
		for s := range 5 {
			slots = append(slots, Slot{Owner: m.Name, Body: &Body{Name: fmt.Sprint("service-", s), Port: 80, State: Passing}})
		}
	}
	facts := Facts{
		Now: now, Condition: membership.Connected, Answer: func(Target) Answer { return NotKnown },
		Member: func(name string) *membership.Member { return members[name] },
		Slots: func(yield func(Slot) bool) {
			for _, s := range slots {
				if !yield(s) {
					return
				}
			}
		},
	}
	before := Find(facts)
	facts.Before = before
	b.ReportAllocs()
	for b.Loop() {
		if changes := Changes(before, Find(facts)); len(changes) > 0 {
			b.Fatalf("%d changes", len(changes))
		}
	}
}
