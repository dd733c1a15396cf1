package agent

import (
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/membership"
)

func TestSavesWaitForALull(t *testing.T) {
	for name, c := range map[string]struct {
		members int
		joinFor time.Duration // one more member joins before each look at the view
		suspect bool
		want    time.Duration
	}{
		"a small cluster in turmoil": {10, time.Hour, true, 0},
		"a single change":            {200, 0, false, 2 * time.Second},
		"joins for five seconds":     {200, 5 * time.Second, false, 6 * time.Second},
		"joins without end":          {200, time.Hour, false, 16 * time.Second},
		"a verdict is to come":       {200, 0, true, 16 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began, joined := time.Now(), 0
				core, err := membership.New(membership.Config{
					Self: "m0", SuspicionLapse: time.Hour, LongestSuspicion: time.Hour, FailedRetention: time.Hour,
					LeftRetention: time.Hour, MaxMembers: 1000, JournalTotal: 64,
				}, began)
				if err != nil {
					t.Fatal(err)
				}
				join := func() {
					addr := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(joined+1))
					core.Step(time.Now(), membership.Joined{Name: fmt.Sprint("m", joined), Addr: addr})
					joined++
				}
				for range c.members {
					join()
				}
				if c.suspect {
					core.Step(time.Now(), membership.Accused{Subject: "m1", Incarnation: 1, Accuser: "m2", Source: membership.SourceInbound})
				}
				current := func() *membership.View {
					if time.Since(began) < c.joinFor {
						join()
					}
					return core.View(time.Now())
				}
				for range untilLull(t.Context(), current) {
				}
				if got := time.Since(began); got != c.want {
					t.Errorf("the save waited for %v, want %v", got, c.want)
				}
			})
		})
	}
}
