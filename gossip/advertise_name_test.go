package gossip

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/transport/transporttest"
)

// fixedAddresses resolves every name to the addresses in its text.
type fixedAddresses struct {
	Resolver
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

func TestAddressOfAnAdvertisedName(t *testing.T) {
	for _, c := range []struct{ records, bind, allowed, want string }{
		{records: "fd00::1 10.0.0.2 ::ffff:10.0.0.1", want: "10.0.0.1"},
		{records: "127.0.1.1 169.254.0.1 fd00::1", want: "fd00::1"},
		{records: "::1 127.0.0.1", want: "127.0.0.1"},
		{records: "10.0.0.1 10.0.0.2", bind: "10.0.0.2", want: "10.0.0.2"},
		{records: "10.0.0.1 fd00::1", bind: "fd00::2", want: "fd00::1"},
		{records: "10.0.0.1 10.1.0.1", allowed: "10.1.0.0/16", want: "10.1.0.1"},
	} {
		cfg := Config{Advertise: "me.test", Bind: c.bind, Resolver: fixedAddresses{text: c.records}}
		cfg.Transport = struct{ memberlist.Transport }{} // so that this host's addresses do not matter
		if c.allowed != "" {
			cfg.AllowedNetworks = []netip.Prefix{netip.MustParsePrefix(c.allowed)}
		}
		if _, err := cfg.resolveAdvertise(t.Context()); err != nil || cfg.Advertise != c.want {
			t.Errorf("%+v: got %s, %v", c, cfg.Advertise, err)
		}
	}
}

func TestAdvertisedNameWithoutAnAddress(t *testing.T) {
	for records, want := range map[string]string{
		"":                `cannot resolve the advertised name "me.test"`,
		"0.0.0.0 fe80::1": "which other nodes cannot reach",
	} {
		cfg := Local()
		cfg.Name, cfg.Bind, cfg.Port = "n1", transporttest.Host(), 0
		cfg.Advertise, cfg.Resolver = "me.test", fixedAddresses{text: records}
		if _, err := Start(t.Context(), cfg); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("Start: got %v, want %q", err, want)
		}
		found, err := Diagnose(t.Context(), cfg, nil, nil)
		if len(found) != 1 || found[0].Result != FindingProblem || !strings.Contains(found[0].Message, want) {
			t.Errorf("Diagnose: got %v, %v, want %q", found, err, want)
		}
	}
}

// halfAnswered is a name server that fails the queries for one family. Like Go's resolver, it hides that in a lookup of
// both.
type halfAnswered struct {
	Resolver
	fails    string
	recovers bool // after that first lookup
}

func (r halfAnswered) LookupNetIP(_ context.Context, network, host string) ([]netip.Addr, error) {
	if network == r.fails && !r.recovers {
		return nil, &net.DNSError{Err: "server misbehaving", Name: host, IsTemporary: true}
	}
	if network == "ip4" || (network == "ip" && r.fails == "ip6") {
		return []netip.Addr{netip.MustParseAddr("10.0.0.1")}, nil
	}
	return []netip.Addr{netip.MustParseAddr("fd00::1")}, nil
}

func TestFailedQueryMovesNoNodeToTheOtherFamily(t *testing.T) {
	for _, c := range []struct {
		dns              halfAnswered
		bind, last, want string
	}{
		{dns: halfAnswered{fails: "ip4"}, want: "server misbehaving"},
		{dns: halfAnswered{fails: "ip4"}, last: "10.0.0.1", want: "server misbehaving"},
		{dns: halfAnswered{fails: "ip4", recovers: true}, want: "10.0.0.1"},
		{dns: halfAnswered{fails: "ip4"}, bind: "fd00::1", want: "fd00::1"},
		{dns: halfAnswered{fails: "ip6"}, want: "10.0.0.1"},
		{dns: halfAnswered{fails: "ip6"}, last: "fd00::1", want: "server misbehaving"},
	} {
		cfg := Config{Advertise: "me.test", Bind: c.bind, Resolver: c.dns, Transport: struct{ memberlist.Transport }{}}
		last, _ := netip.ParseAddr(c.last)
		_, err := cfg.ResolveAdvertise(t.Context(), last, nil)
		if got := fmt.Sprint(cfg.Advertise, " ", err); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestSyntaxOfAnAdvertisedName(t *testing.T) {
	for want, texts := range map[string][]string{
		"<nil>":                            {"web", "Web-1.example.com.", "app_web_1", "3f2a9c", "10.0.0.1", "fd00::1"},
		"not an IP address or a host name": {"10.0.0.256", "10.0.1", "7946", "a..b", ".", "a b", "http://web", "10.0.0.1/8"},
		"write web here and 80 as":         {"web:80"},
	} {
		for _, text := range texts {
			if err := checkAdvertise(text); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%q: got %v, want %q", text, err, want)
			}
		}
	}
}
