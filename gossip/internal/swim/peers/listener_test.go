package peers

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"heartbeat/membership"
)

func TestListener(t *testing.T) {
	addr := func(s string) netip.AddrPort { return netip.MustParseAddrPort(s) }
	from := func(s string) net.Addr { return net.UDPAddrFromAddrPort(addr(s)) }
	var l Listener
	now := time.Now()
	heard := func(from net.Addr) string { name, _ := l.Heard(from, now); return name }
	l.Note(membership.Member{Name: "n1", Addr: addr("10.0.0.1:7946"), State: membership.Alive})
	l.Note(membership.Member{Name: "n2", Addr: addr("10.0.0.2:7946"), State: membership.Suspect})
	l.Note(membership.Member{Name: "n3", Addr: addr("10.0.0.3:7946"), State: membership.Suspect, Local: true})
	for _, tt := range []struct{ from, want string }{
		{"10.0.0.1:7946", ""}, {"10.0.0.2:7947", ""}, {"10.0.0.3:7946", ""},
		{"[::ffff:10.0.0.2]:7946", "n2"}, {"10.0.0.2:7946", ""},
	} {
		if got := heard(from(tt.from)); got != tt.want {
			t.Errorf("from %s: %q, want %q", tt.from, got, tt.want)
		}
	}
	// It has moved: only the new address counts.
	l.Note(membership.Member{Name: "n2", Addr: addr("10.0.0.9:7946"), State: membership.Suspect})
	if a, b := heard(from("10.0.0.2:7946")), heard(from("10.0.0.9:7946")); a != "" || b != "n2" {
		t.Errorf("from the old address %q, from the new one %q", a, b)
	}
	l.Note(membership.Member{Name: "n2", Addr: addr("10.0.0.9:7946"), State: membership.Failed})
	if len(l.byAddr) != 0 {
		t.Error("it still listens")
	}
}

// Where two were, a packet says nothing of either; what becomes of one does not hide the other.
func TestListenerOfTwoAtOneAddress(t *testing.T) {
	addr := netip.MustParseAddrPort("10.0.0.2:7946")
	var l Listener
	now := time.Now()
	want := func(when, name string) {
		t.Helper()
		now = now.Add(time.Second)
		if got, at := l.Heard(net.UDPAddrFromAddrPort(addr), now); got != name || at != addr {
			t.Errorf("%s: %q at %v is heard, want %q", when, got, at, name)
		}
	}
	note := func(name string, state membership.State) {
		l.Note(membership.Member{Name: name, Addr: addr, State: state})
	}
	note("old", membership.Suspect)
	want("one suspect", "old")
	note("new", membership.Suspect)
	want("two suspects", "")
	note("new", membership.Alive)
	want("the second has refuted", "old")
	note("new", membership.Suspect)
	note("old", membership.Failed)
	want("the first has failed", "new")
	l.Take("new", addr)
	want("it says itself that it is alive", "new")
	l.Take("newer", addr)
	want("somebody else says so", "")
	note("new", membership.Alive)
	note("new", membership.Suspect)
	want("it is suspect once more", "new")
}
