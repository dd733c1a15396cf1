package membership

import (
	"net/netip"
	"testing"
	"time"
)

// Whether the node that was found is known here yet or not, subscribers hear of it at once.
func TestMergedClustersAreTold(t *testing.T) {
	core := newCore(t, Config{Self: "n1"})
	now := time.Unix(1000, 0)
	core.Step(now, Joined{Name: "n1", Addr: netip.MustParseAddrPort("10.0.0.1:7946")})
	core.Step(now, Joined{Name: "n2", Addr: netip.MustParseAddrPort("10.0.0.2:7946")})
	for found, about := range map[string]string{"n2": "n2", "n3": "n1"} {
		effects := core.Step(now, Merged{Found: found, By: "n9", Reason: "why"})
		if len(effects) != 1 {
			t.Fatalf("%s: %v", found, effects)
		}
		c := effects[0].(Changed).Change
		if c.Kind != ChangeMerged || c.Member.Name != about || c.Member.State != Alive || c.Before != Alive || c.Reason != "why" || len(c.By) != 1 || c.By[0] != "n9" {
			t.Errorf("%s: %+v", found, c)
		}
	}
}
