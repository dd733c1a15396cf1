package agent

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip"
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

// fixedAddresses resolves every name to the addresses in its text.
type fixedAddresses struct {
	gossip.Resolver
	text string
}

func (r fixedAddresses) LookupNetIP(_ context.Context, _, host string) (addrs []netip.Addr, err error) {
	for text := range strings.FieldsSeq(r.text) {
		addrs = append(addrs, netip.MustParseAddr(text))
	}
	if addrs == nil {
		return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	}
	return addrs, nil
}

func advertising(t *testing.T, name, records string) *config.Settings {
	t.Helper()
	s, err := config.Resolve(config.Sources{})
	if err != nil {
		t.Fatal(err)
	}
	s.DataDir, s.API.Address = "", ""
	s.Gossip.Advertise, s.Gossip.Resolver = name, fixedAddresses{text: records}
	return s
}

func TestCheckResolvesTheAdvertisedName(t *testing.T) {
	for _, c := range []struct {
		name, records, seed string
		refused             bool
	}{
		{"eth0", "", "127.0.0.1", true},
		{"me", "0.0.0.0", "127.0.0.1", true},
		{"localhost", "127.0.0.1", "192.0.2.1", true},
		{"me", "127.0.1.1", "192.0.2.1", false},
		{"me", "127.0.1.1", "127.0.0.1", false},
		{"me", "127.0.1.1 192.0.2.2", "192.0.2.1", false},
		{"192.0.2.2", "", "192.0.2.1", false},
		{"", "", "192.0.2.1", false},
	} {
		s := advertising(t, c.name, c.records)
		s.Seeds = []string{c.seed}
		if _, err := Check(s); (err != nil) != c.refused {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// The host has neither address of the name.
func TestMemberDoesNotKeepAnAddressThatItsHostHasLost(t *testing.T) {
	s := advertising(t, "me", "198.51.100.4 203.0.113.9")
	s.DataDir = t.TempDir()
	last := identity{Addr: netip.MustParseAddrPort("203.0.113.9:7946"), Member: true}
	last.Beside = []netip.Addr{netip.MustParseAddr("198.51.100.4")}
	data, err := seal(identityKind, identityVersion, last)
	if err := errors.Join(err, os.WriteFile(filepath.Join(s.DataDir, identityKind), data, 0o600)); err != nil {
		t.Fatal(err)
	}
	if got := advertiseFor(t.Context(), s); got != "me" {
		t.Errorf("the node advertises %s, want a new choice among the name's addresses", got)
	}
}

func TestUnresolvedNameIsAConfigurationError(t *testing.T) {
	err := Run(t.Context(), Options{Settings: advertising(t, "eth0", ""), Stderr: io.Discard})
	if _, ok := errors.AsType[*config.Error](err); !ok || !strings.Contains(err.Error(), "eth0") {
		t.Errorf("got %T: %[1]v", err)
	}
}
