package query

import (
	"fmt"
	"strconv"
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

// Members that are only busy must not get each request again and again, on every path.
func TestSlowMembersAreAskedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const members, gap = 100, 100 * time.Millisecond
		var names []string
		for i := range members {
			names = append(names, strconv.Itoa(i))
		}
		client, sent := Client[int]{Host: &distantHost{}}, 0
		responses := client.Run(t.Context(), Query[int]{
			Timeout: 3 * time.Second, Patient: true,
			Pending: func(responses map[string]int) ([]string, bool) {
				return names[len(responses):], len(responses) == members
			},
			Send: func(round Round, member string) {
				sent++
				time.AfterFunc(time.Duration(sent)*gap, func() { client.Deliver(round.ID, member, 1, 1) })
			},
		})
		if len(responses) != members || sent != members {
			t.Errorf("%d requests have brought %d responses, want %d of each", sent, len(responses), members)
		}
	})
}

func TestRepetitionsBackOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, began := Client[int]{Host: &distantHost{}}, time.Now()
		var at []time.Duration
		client.Run(t.Context(), Query[int]{
			Timeout: 6 * time.Second, Patient: true,
			Pending: func(map[string]int) ([]string, bool) { return []string{"silent"}, false },
			Send:    func(Round, string) { at = append(at, time.Since(began)) },
		})
		if got, want := fmt.Sprint(at, time.Since(began).Round(time.Second)), "[0s 300ms 900ms 2.1s 3.6s 5.1s] 6s"; got != want {
			t.Errorf("the times of the requests and of the end are %s, want %s", got, want)
		}
	})
}
