package lifecycle

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"

	"heartbeat/gossip"
)

func loopbackConfig(t *testing.T, name string) gossip.Config {
	cfg, err := gossip.Profile("lan")
	if err != nil {
		t.Fatal(err)
	}
	cfg.Name, cfg.Bind, cfg.Port = name, "127.0.0.1", 0
	return cfg
}

func wantFinding(t *testing.T, cfg gossip.Config, seed, want string) {
	t.Helper()
	findings, err := gossip.Diagnose(t.Context(), cfg, []string{seed}, nil)
	if text := fmt.Sprint(findings); err != nil || !strings.Contains(text, want) {
		t.Errorf("want %q, got %v, %s", want, err, text)
	}
}

// Linux has one wall clock for all namespaces. The closest real cause is a doctor in a synctest bubble, where time.Now
// reads 2000-01-01, as on a host that booted without a hardware clock. The seed and the sockets are real.
func TestDiagnoseFindsClockSkew(t *testing.T) {
	seed, err := gossip.Start(t.Context(), loopbackConfig(t, "n1"))
	if err != nil {
		t.Fatal(err)
	}
	defer seed.Close()
	addr := seed.Self().Addr.String()
	wantFinding(t, loopbackConfig(t, "new"), addr, "{clock ok ")
	synctest.Test(t, func(t *testing.T) {
		wantFinding(t, loopbackConfig(t, "new"), addr, " behind that of n1 ("+addr+") synchronize")
	})
}

// hosts resolves the names that it has.
type hosts map[string]string

func (h hosts) LookupNetIP(_ context.Context, _, name string) ([]netip.Addr, error) {
	if h[name] == "" {
		return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
	}
	return []netip.Addr{netip.MustParseAddr(h[name])}, nil
}

func (hosts) LookupSRV(_ context.Context, _, _, name string) (string, []*net.SRV, error) {
	return "", nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
}

func TestDiagnoseSeedNames(t *testing.T) {
	cfg := loopbackConfig(t, "n1")
	node, err := gossip.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	cfg.Port, cfg.Resolver = int(node.Self().Addr.Port()), hosts{"me": "127.0.0.1"}
	wantFinding(t, cfg, "typo", "{seeds problem seed typo does not resolve")
	wantFinding(t, cfg, "srv:typo", "{seeds problem seed srv:typo does not resolve")
	wantFinding(t, cfg, fmt.Sprint("me:", cfg.Port), "resolves to this node itself")
}
