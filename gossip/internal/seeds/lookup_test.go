package seeds

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
)

type ring struct{}

func (ring) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	if host != "ring.test" {
		return nil, fmt.Errorf("no host %s", host)
	}
	return []netip.Addr{netip.MustParseAddr("10.0.0.1")}, nil
}

func (ring) LookupSRV(_ context.Context, _, _, name string) (string, []*net.SRV, error) {
	if name != "_gossip._tcp.test" {
		return "", nil, fmt.Errorf("no service %s", name)
	}
	return "", []*net.SRV{{Target: "ring.test", Port: 7000}}, nil
}

func TestGrafanaSpellings(t *testing.T) {
	for text, want := range map[string]string{
		"dns+ring.test:7100":            "[10.0.0.1:7100]",
		"DNS+ring.test":                 "[10.0.0.1:7946]",
		"dnssrv+_gossip._tcp.test":      "[10.0.0.1:7000]",
		"dnssrvnoa+_gossip._tcp.test":   "[10.0.0.1:7000]",
		"dnssrv+_gossip._tcp.test:7100": "[10.0.0.1:7100]",
		"dns+":                          "is not host",
		"dnssrv+":                       "is not host",
		"dnsx+ring.test":                "unknown kind of lookup",
		"dns+dns+ring.test":             "unknown kind of lookup",
	} {
		var addrs []netip.AddrPort
		seed, err := Parse(text, 7946)
		if err == nil {
			addrs, err = Resolve(t.Context(), ring{}, seed, netip.Addr{})
		}
		if got := fmt.Sprint(addrs, err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
