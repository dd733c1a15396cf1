package agent

import (
	"net/netip"
	"testing"
)

func TestAdvertisedNameOnLoopback(t *testing.T) {
	for _, c := range []struct {
		name, resolved string
		seeds          []string
		refused        bool
	}{
		{"me", "127.0.1.1", []string{"127.0.0.1", "192.0.2.1:7000"}, true},
		{"me", "::1", []string{"_heartbeat._udp.example.test"}, true},
		{"me", "127.0.1.1", []string{"127.0.0.1", "localhost:7000", "::1"}, false},
		{"me", "127.0.1.1", nil, false},
		{"me", "192.0.2.2", []string{"192.0.2.1"}, false},
		{"127.0.0.1", "127.0.0.1", []string{"192.0.2.1"}, false},
		{"", "127.0.0.1", []string{"192.0.2.1"}, false}, // the host may still get an address
	} {
		err := checkAdvertisedName(t.Context(), c.name, netip.MustParseAddr(c.resolved), c.seeds)
		if refused := err != nil; refused != c.refused {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
