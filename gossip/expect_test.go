package gossip

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"heartbeat/membership"
)

func TestExpectRestoresOnlyWhatTheClusterLost(t *testing.T) {
	nodes := cluster(t, 3, nil)
	a, peer, pruned := nodes[0], nodes[1].Self(), nodes[2].Self()
	_ = nodes[2].Close()
	eventually(t, func() error { return a.ForceLeave(t.Context(), pruned.Name, true) })
	now := time.Now()
	member := func(name string, state membership.State, age time.Duration) membership.Member {
		addr := netip.MustParseAddrPort("127.0.0.1:1")
		return membership.Member{Name: name, Addr: addr, State: state, Since: now.Add(-age)}
	}
	all := []membership.Member{
		peer, pruned, member("ran", membership.Alive, 1000*time.Hour), member("left", membership.Left, time.Hour),
		member("failed", membership.Failed, 48*time.Hour), member("expired", membership.Failed, 71*time.Hour),
	}
	want := []string{"ran failed 0s", "left left 1h0m0s", "failed failed 48h0m0s"}
	for name, tt := range map[string]struct {
		run  lastRun
		want []string
	}{
		"a short outage":                      {lastRun{all, now}, want},
		"others may have forgotten a leave":   {lastRun{all, now.Add(-23 * time.Hour)}, nil},
		"the node has joined another cluster": {lastRun{all[2:], now}, nil},
	} {
		a.expected.Store(&tt.run)
		var got []string
		for _, r := range a.absent() {
			got = append(got, fmt.Sprint(r.Name, " ", r.State, " ", r.Age.Truncate(time.Hour)))
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: restores %q, want %q", name, got, tt.want)
		}
	}
}
