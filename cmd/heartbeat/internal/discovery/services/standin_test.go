package services

import (
	"net"
	"net/netip"
	"testing"

	"github.com/rs/zerolog"

	"heartbeat/cmd/heartbeat/internal/discovery/services/health"
)

func TestUDPInstanceMustListenAtAStandInAddress(t *testing.T) {
	server, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	// A connected socket refuses other senders, and keeps other tests from taking its port.
	deaf, err := net.Dial("udp", server.LocalAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer deaf.Close()
	for local, wantFailing := range map[net.Addr]bool{server.LocalAddr(): false, deaf.LocalAddr(): true} {
		addr := netip.MustParseAddrPort(local.String())
		s := New(&machine{}, noDisk{}, zerolog.Nop(), Options{StandIn: addr.Addr})
		svc := &service{Definition: newDefinition()}
		svc.Name, svc.Protocol, svc.Port = "dns", "udp", int(addr.Port())
		s.addStandInCheck(svc, nil)
		if len(svc.checks) != 1 {
			t.Fatalf("the instance has %d checks, want 1", len(svc.checks))
		}
		if got := s.look(t.Context(), svc.checks[0].Check); (got.Grade == health.Failing) != wantFailing {
			t.Errorf("got %+v, want failing: %t", got, wantFailing)
		}
	}
}
