package query

import (
	"testing"
	"testing/synctest"
	"time"
)

// distantHost has measured the same round trip to every member.
type distantHost struct {
	rtt     time.Duration
	overdue time.Time // when a response was first overdue
}

func (h *distantHost) RTT(string) (time.Duration, bool) { return h.rtt, h.rtt > 0 }

func (h *distantHost) Overdue(string) {
	if h.overdue.IsZero() {
		h.overdue = time.Now()
	}
}

func TestResponseIsOverdueOnlyAfterARoundTrip(t *testing.T) {
	for rtt, want := range map[time.Duration]time.Duration{
		0:                      retryAfter,
		2 * time.Millisecond:   retryAfter,
		400 * time.Millisecond: 2 * retryAfter,
		time.Minute:            4 * retryAfter, // two thirds of the timeout remain for other paths
	} {
		synctest.Test(t, func(t *testing.T) {
			host, began := &distantHost{rtt: rtt}, time.Now()
			client := Client[int]{Host: host}
			client.Run(t.Context(), Query[int]{
				Timeout: 3 * time.Second,
				Pending: func(map[string]int) ([]string, bool) { return []string{"silent"}, false },
				Send:    func(Round, string) {},
			})
			if got := host.overdue.Sub(began); got != want {
				t.Errorf("with round trips of %v, the response is overdue after %v, want %v", rtt, got, want)
			}
		})
	}
}
