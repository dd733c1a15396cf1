package tap

import (
	"net/netip"
	"testing"
	"time"

	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/wire"
)

// What may be sent depends on who is known to be there.
func TestAudience(t *testing.T) {
	at := netip.MustParseAddrPort
	book := peers.NewPeerTable(9, func(int) time.Duration { return time.Minute })
	for name, addr := range map[string]string{"agent": "10.0.0.1:1", "plain": "10.0.0.2:1", "doubted": "10.0.0.3:1"} {
		book.Joined(name, at(addr))
		book.Settle(name, name != "plain")
	}
	tap := New(nil, Config{PeerTable: book})
	book.Doubt("doubted", true)
	book.Vouch(at("10.0.0.4:1"), time.Now().Add(time.Hour))
	book.Vouch(at("10.0.0.5:1"), time.Now())
	for addr, want := range map[string]Audience{
		"10.0.0.1:1": Agents, "10.0.0.2:1": PlainMembers, "10.0.0.3:1": Strangers, "10.0.0.4:1": Agents, "10.0.0.5:1": Strangers,
		"10.0.0.1:2": Strangers,
	} {
		if got := tap.AudienceOf(at(addr)); got != want {
			t.Errorf("%s: %v, want %v", addr, got, want)
		}
	}
	book.Doubt("doubted", false)
	if got := tap.AudienceOf(at("10.0.0.3:1")); got != Agents {
		t.Errorf("one that has refuted: %v", got)
	}
	for _, tc := range []struct {
		seen wire.Seen
		want [3]bool // strangers, plain members, agents
	}{
		{wire.Seen{Kind: wire.Ping}, [3]bool{true, true, true}},
		{wire.Seen{Kind: wire.Ack}, [3]bool{true, true, true}},
		{wire.Seen{Kind: wire.Dead, Node: "to"}, [3]bool{true, true, true}},
		{wire.Seen{Kind: wire.Suspect, Node: "other"}, [3]bool{false, true, true}},
		{wire.Seen{Kind: wire.Alive, Node: "to"}, [3]bool{false, true, true}},
		{wire.Seen{Kind: wire.User}, [3]bool{false, false, true}},
	} {
		for a, want := range tc.want {
			if got := Audience(a).mayHear(tc.seen, "to"); got != want {
				t.Errorf("audience %d, %v about %q: %v", a, tc.seen.Kind, tc.seen.Node, got)
			}
		}
	}
}
