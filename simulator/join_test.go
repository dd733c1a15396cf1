package simulator

import (
	"errors"
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"

	"heartbeat/gossip"
	"heartbeat/simulator/fabric"
)

func TestFullClusterRefusesOnAnyTransport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := fabric.New(fabric.Config{})
		for i, want := range []error{nil, nil, nil, gossip.ErrNotAdmitted} {
			endpoint, err := network.Listen(i, netip.MustParseAddrPort(fmt.Sprintf("10.0.0.%d:7946", i+1)))
			if err != nil {
				t.Fatal(err)
			}
			cfg := gossip.LAN()
			cfg.Name, cfg.Transport, cfg.MaxMembers = fmt.Sprint("n", i+1), endpoint, 3
			node, err := gossip.Start(t.Context(), cfg)
			if err != nil {
				t.Fatal(err)
			}
			defer node.Close()
			if _, err := node.Join(t.Context(), []string{"10.0.0.1:7946"}); !errors.Is(err, want) {
				t.Errorf("%s: Join returned %v, want %v", cfg.Name, err, want)
			}
		}
	})
}
