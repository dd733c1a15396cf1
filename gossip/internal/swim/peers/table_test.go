package peers

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"heartbeat/membership"
)

var bookAddr = netip.MustParseAddrPort("10.0.0.1:7946")

func lingerOf(d time.Duration) func(int) time.Duration { return func(int) time.Duration { return d } }

func TestBookMakesRoomWhenTheEngineHasForgotten(t *testing.T) {
	now := time.Now()
	b := NewPeerTable(2, lingerOf(time.Minute))
	for _, name := range []string{"a", "b"} {
		if !b.Admit(name, now) {
			t.Fatalf("%s is refused", name)
		}
		b.Joined(name, bookAddr)
	}
	b.Suspect("a", 1)
	if why, _ := b.Gone("a", now); why != membership.Failed {
		t.Errorf("a is %v", why)
	}
	if b.Admit("c", now.Add(time.Minute)) {
		t.Error("the engine may still hold a")
	}
	if !b.Admit("c", now.Add(2*time.Minute)) {
		t.Error("a is still in the way of c")
	}
	if b.Size() != 2 || b.held != 1 {
		t.Errorf("%d names of which %d are held", b.Size(), b.held)
	}
	if !b.Admit("d", now.Add(4*time.Minute)) {
		t.Error("c, which never joined, keeps its room for ever")
	}
}

// A full table is searched for room once a second at most: anyone can send new
// names.
func TestBookIsNotSearchedForEachName(t *testing.T) {
	now := time.Now()
	searches := 0
	b := NewPeerTable(1, func(int) time.Duration { searches++; return time.Hour })
	for i := range 1000 {
		b.Admit(fmt.Sprint("s", i), now.Add(time.Duration(i)*time.Millisecond))
	}
	if searches != 1 {
		t.Errorf("%d searches within a second", searches)
	}
}

func TestBookKeepsRTTOfHeldMembersOnly(t *testing.T) {
	b := NewPeerTable(2, lingerOf(time.Minute))
	b.Answered("a", time.Millisecond)
	b.Admit("a", time.Now())
	b.Joined("a", bookAddr)
	if _, ok := b.RTT("a"); ok {
		t.Error("there was no probe yet")
	}
	b.Answered("a", time.Millisecond)
	if rtt, ok := b.RTT("a"); !ok || rtt != time.Millisecond {
		t.Errorf("got %v, %v", rtt, ok)
	}
	b.Gone("a", time.Now())
	b.Answered("a", time.Millisecond) // a probe that was under way
	if rtt, ok := b.RTT("a"); ok {
		t.Errorf("it is gone, yet has %v", rtt)
	}
}

// What becomes of a member follows from the messages about its present life,
// in whichever order the tap and the engine see them.
func TestBookTellsWhy(t *testing.T) {
	other := netip.MustParseAddrPort("10.0.0.2:7946")
	for _, tc := range []struct {
		name string
		seen func(b *PeerTable)
		want membership.State
		inc  uint32
	}{
		{"nothing was seen", func(b *PeerTable) {}, membership.Left, 0},
		{"suspected", func(b *PeerTable) { b.Suspect("a", 3) }, membership.Failed, 3},
		{"the refutation is still queued", func(b *PeerTable) { b.Suspect("a", 3); b.Alive("a", 4, bookAddr) }, membership.Failed, 3},
		{"refuted long ago", func(b *PeerTable) {
			b.Suspect("a", 3)
			b.Alive("a", 4, bookAddr)
			b.entries.get("a").edit().refuted = stampOf(time.Now().Add(-handoffTime))
		}, membership.Left, 0},
		{"refuted, then its own leave", func(b *PeerTable) {
			b.Suspect("a", 3)
			b.Alive("a", 4, bookAddr)
			b.Dead("a", 4, true)
		}, membership.Left, 4},
		{"refuted by a namesake", func(b *PeerTable) { b.Suspect("a", 3); b.Alive("a", 9, other) }, membership.Failed, 3},
		{"an old suspicion after the refutation", func(b *PeerTable) { b.Alive("a", 4, bookAddr); b.Suspect("a", 3) }, membership.Left, 0},
		{"declared failed", func(b *PeerTable) { b.Dead("a", 3, false) }, membership.Failed, 3},
		{"declared failed, then its own leave", func(b *PeerTable) { b.Dead("a", 3, false); b.Dead("a", 3, true) }, membership.Left, 3},
		{"an old leave, then a suspicion", func(b *PeerTable) { b.Dead("a", 2, true); b.Suspect("a", 3) }, membership.Failed, 3},
		{"a leave while suspect", func(b *PeerTable) { b.Suspect("a", 3); b.Dead("a", 3, true) }, membership.Left, 3},
		{"back before the event", func(b *PeerTable) {
			b.Dead("a", 3, true)
			b.Gone("a", time.Now())
			b.Dead("a", 3, true) // an echo
			b.Alive("a", 4, bookAddr)
			b.Suspect("a", 4)
			b.Joined("a", bookAddr)
		}, membership.Failed, 4},
		{"back by an exchange of state", func(b *PeerTable) {
			b.Dead("a", 3, false)
			b.Gone("a", time.Now())
			b.Joined("a", bookAddr)
		}, membership.Left, 0},
		{"back at another address with a lower incarnation", func(b *PeerTable) {
			b.Alive("a", 7, bookAddr)
			b.Dead("a", 7, true)
			b.Gone("a", time.Now())
			b.Alive("a", 1, other)
			b.Joined("a", other)
			b.Suspect("a", 1)
		}, membership.Failed, 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b := NewPeerTable(4, lingerOf(time.Minute))
			b.Admit("a", time.Now())
			b.Joined("a", bookAddr)
			tc.seen(b)
			if why, inc := b.Gone("a", time.Now()); why != tc.want || inc != tc.inc {
				t.Errorf("got %v at %d, want %v at %d", why, inc, tc.want, tc.inc)
			}
		})
	}
}

// A name that finds no room in the engine's table must not count as alive.
func TestBookBelievesNoAliveWithoutRoom(t *testing.T) {
	b := NewPeerTable(1, lingerOf(time.Hour))
	if !b.Alive("a", 1, bookAddr) {
		t.Error("there is room, yet it is not believed")
	}
	b.Admit("a", time.Now())
	if b.Alive("b", 1, bookAddr) {
		t.Error("there is no room, yet it is believed")
	}
	if !b.Alive("a", 1, bookAddr) {
		t.Error("it has its room, yet it is not believed")
	}
}

// Only who has left by itself has, and only while no later life of it can have begun at the same incarnation; and nobody is told all the time.
func TestFarewell(t *testing.T) {
	const remembered, between = 30 * time.Second, 200 * time.Millisecond
	now, where := time.Now(), netip.MustParseAddrPort("127.0.0.1:7946")
	for _, tc := range []struct {
		what   string
		happen func(b *PeerTable)
		at     uint32 // of the accusation
		after  time.Duration
		told   bool
	}{
		{"it left", func(b *PeerTable) { b.Dead("n2", 3, true); b.Gone("n2", now) }, 3, time.Second, true},
		{"it left, and an older life is accused", func(b *PeerTable) { b.Dead("n2", 3, true); b.Gone("n2", now) }, 2, time.Second, true},
		{"it left, which is known by an exchange", func(b *PeerTable) { b.Gone("n2", now) }, 3, time.Second, true},
		{"it left before", func(b *PeerTable) { b.Dead("n2", 3, true); b.Gone("n2", now) }, 4, time.Second, false},
		{"a later run has failed", func(b *PeerTable) { b.Gone("n2", now); b.Dead("n2", 5, false) }, 5, time.Second, false},
		{"it left long ago", func(b *PeerTable) { b.Dead("n2", 3, true); b.Gone("n2", now) }, 3, remembered, false},
		{"it failed", func(b *PeerTable) { b.Dead("n2", 3, false); b.Gone("n2", now) }, 3, time.Second, false},
		{"it is here", func(*PeerTable) {}, 3, time.Second, false},
		{"it is back", func(b *PeerTable) { b.Dead("n2", 3, true); b.Gone("n2", now); b.Joined("n2", where) }, 3, time.Second, false},
	} {
		b := NewPeerTable(10, func(int) time.Duration { return time.Hour })
		b.Joined("n2", where)
		b.Alive("n2", 3, where)
		tc.happen(b)
		then := now.Add(tc.after)
		if inc, told := b.Farewell("n2", tc.at, then, remembered, between); told != tc.told || told && inc != 3 {
			t.Errorf("%s: %d, %v", tc.what, inc, told)
		}
		if _, again := b.Farewell("n2", tc.at, then.Add(between-1), remembered, between); again {
			t.Errorf("%s: told twice at once", tc.what)
		}
		if _, again := b.Farewell("n2", tc.at, then.Add(between), remembered, between); again != tc.told {
			t.Errorf("%s: told again %v", tc.what, again)
		}
	}
	if _, told := NewPeerTable(1, nil).Farewell("n2", 3, now, remembered, between); told {
		t.Error("told of a stranger")
	}
}

// settled notes that a member has joined.
func settled(b *PeerTable, name, addr string, agent bool) {
	b.Joined(name, netip.MustParseAddrPort(addr))
	b.Settle(name, agent)
}

func TestWhoIsWhere(t *testing.T) {
	at := netip.MustParseAddrPort
	b := NewPeerTable(9, lingerOf(time.Minute))
	want := func(when string, addrs map[string]bool) {
		t.Helper()
		for addr, held := range addrs {
			if b.Has(at(addr)) != held {
				t.Errorf("%s: %s: %v", when, addr, !held)
			}
		}
	}
	want("empty", map[string]bool{"10.0.0.1:1": false})
	b.Joined("self", at("10.0.0.9:1"))
	settled(b, "a", "[::ffff:10.0.0.1]:1", true)
	settled(b, "b", "10.0.0.1:2", true)
	settled(b, "c", "10.0.0.1:2", false)
	want("three", map[string]bool{"10.0.0.1:1": true, "10.0.0.1:2": true, "10.0.0.1:3": false, "10.0.0.1:0": true, "10.0.0.2:0": false, "10.0.0.9:1": false})
	for name, other := range map[string]bool{"a": false, "b": true, "c": true} {
		addr, held := b.AddressOf(name)
		if !held || b.HasOther(name, addr) != other {
			t.Errorf("somebody else is where %s is: %v", name, !other)
		}
	}
	if !b.HasOther("gone", at("10.0.0.1:1")) || b.HasOther("gone", at("10.0.0.9:1")) {
		t.Error("who is where a member was that is gone?")
	}
	if _, held := b.AddressOf("self"); held {
		t.Error("this node is no peer of its own")
	}
	b.Doubt("c", true)
	if there, _ := b.At(at("10.0.0.1:2")); there != (Residents{All: 2, Agents: 1}) || b.PlainMembers() != 0 {
		t.Errorf("one of two is in doubt: %+v, %d plain members", there, b.PlainMembers())
	}
	settled(b, "a", "10.0.0.2:1", true)
	b.Gone("b", time.Now())
	b.Gone("nobody", time.Now())
	want("moved", map[string]bool{"10.0.0.1:1": false, "10.0.0.1:2": true, "10.0.0.2:1": true, "10.0.0.1:0": true, "10.0.0.2:0": true})
	b.Gone("c", time.Now())
	b.Gone("a", time.Now())
	b.Doubt("a", true)
	want("gone", map[string]bool{"10.0.0.1:2": false, "10.0.0.1:0": false, "10.0.0.2:0": false})
	if len(b.byAddr) != 0 {
		t.Errorf("kept: %+v", b.byAddr)
	}
}

// Whoever accuses this node is believed to be one of ours, and may send from as many addresses as he likes.
func TestVouchedAddressesAreBounded(t *testing.T) {
	var b PeerTable
	most, last := 0, netip.AddrPort{}
	for i := range 4 * maxVouched {
		last = netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 16), 1}), uint16(i))
		b.Vouch(last, time.Now().Add(time.Hour))
		most = max(most, len(b.vouched))
	}
	if most > maxVouched+64 {
		t.Errorf("%d addresses are kept", most)
	}
	if _, vouched := b.At(last); !vouched {
		t.Error("the newest is not believed")
	}
}

// memberlist handles alive messages and state exchanges ahead of the dead messages in its queue.
func TestFailureThatAJoinOvertakesIsNoLeave(t *testing.T) {
	for _, admitted := range []bool{false, true} {
		b := NewPeerTable(4, lingerOf(time.Minute))
		if admitted {
			b.Admit("a", time.Now())
		}
		for range 100 {
			b.Dead("a", 3, false)
		}
		for name, want := range map[string]membership.State{"a": membership.Failed, "b": membership.Left} {
			b.Joined(name, bookAddr)
			if why, _ := b.Gone(name, time.Now()); why != want {
				t.Errorf("admitted %t: %s is %v, want %v", admitted, name, why, want)
			}
		}
	}
}
