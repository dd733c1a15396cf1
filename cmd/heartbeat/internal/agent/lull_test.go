package agent

import (
	"context"
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/membership"
)

// changingView returns the view of a cluster that one more member joins before each call, until joinFor has passed.
func changingView(t *testing.T, members int, joinFor time.Duration, suspect bool) func() *membership.View {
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
	for range members {
		join()
	}
	if suspect {
		core.Step(time.Now(), membership.Accused{Subject: "m1", Incarnation: 1, Accuser: "m2", Source: membership.SourceInbound})
	}
	return func() *membership.View {
		if time.Since(began) < joinFor {
			join()
		}
		return core.View(time.Now())
	}
}

func TestSavesWaitForALull(t *testing.T) {
	for name, c := range map[string]struct {
		members int
		joinFor time.Duration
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
				began, current := time.Now(), changingView(t, c.members, c.joinFor, c.suspect)
				for range untilLull(t.Context(), current) {
				}
				if got := time.Since(began); got != c.want {
					t.Errorf("the save waited for %v, want %v", got, c.want)
				}
			})
		})
	}
}

func TestEventsWaitForALullOrAFullBatch(t *testing.T) {
	for name, c := range map[string]struct {
		perSecond int
		want      time.Duration
	}{
		"a few events": {1, commitDelay + 16*time.Second},
		"a full batch": {maxEventsPerCommit / 4, commitDelay + 4*time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				r := &eventRecorder{view: changingView(t, 200, time.Hour, false)}
				r.next = func(ctx context.Context) (httpapi.Event, error) {
					if len(r.batch) >= c.perSecond*int(time.Since(began).Seconds()) {
						return httpapi.Event{}, ctx.Err()
					}
					return httpapi.Event{}, nil
				}
				r.awaitBurst(t.Context())
				if got := time.Since(began); got != c.want {
					t.Errorf("the commit of %d events waited for %v, want %v", len(r.batch), got, c.want)
				}
			})
		})
	}
}
