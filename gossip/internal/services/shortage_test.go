package services

import (
	"strings"
	"testing"
	"time"

	"heartbeat/gossip/internal/services/service"
	"heartbeat/membership"
)

// Each word of a history is the instances two minutes after the previous word, one letter each: healthy, failing,
// failing after it has served, draining, or lost on a host that has failed (x) or has left (l).
func TestShortage(t *testing.T) {
	for _, c := range []struct {
		why, history string
		stated       uint16
		want         bool
	}{
		{"two of three die", "hhh hss", 0, true},
		{"their hosts die", "hhh hxx", 0, true},
		{"this node has started since", "hss", 0, true},
		{"one of three dies", "hhh hhs", 0, false},
		{"exactly half die", "hhhh hhss", 0, false},
		{"they recover", "hhh hss hhs", 0, false},
		{"replicas fail by design", "hff hff", 0, false},
		{"the primary moves twice", "hff shf ssh", 0, false},
		{"a drained deploy", "hhh hdd", 0, false},
		{"a drain does not lower the peak", "hhh hdd hff", 0, true},
		{"hosts leave", "hhh hll", 0, false},
		{"instances are removed", "hhh h", 0, false},
		{"fewer than stated", "hhf", 3, true},
		{"fewer exist than stated", "h", 2, true},
		{"a drain below the stated number", "hhd", 3, false},
		{"as many as stated", "hhh hss", 1, false},
	} {
		var s shortage
		now, before := time.Now(), ""
		since := make([]time.Time, 4)
		for word := range strings.FieldsSeq(c.history) {
			now = now.Add(2 * time.Minute)
			var instances []service.Instance
			for n, letter := range []byte(word) {
				if before == "" && letter == 'h' {
					since[n] = now.Add(-time.Hour)
				} else if before == "" || before[n] != letter {
					since[n] = now
				}
				i := service.Instance{
					Body:   &service.Body{State: service.Passing, Since: since[n], Served: letter == 's', MinHealthy: c.stated},
					Member: &membership.Member{State: membership.Alive, Since: since[n]}, Serving: letter == 'h',
				}
				switch letter {
				case 'f', 's':
					i.Body.State = service.Failing
				case 'd':
					i.Body.State = service.Draining
				}
				i.State = i.Body.State
				if state, gone := map[byte]membership.State{'x': membership.Failed, 'l': membership.Left}[letter]; gone {
					i.State, i.Member.State = service.Lost, state
				}
				instances = append(instances, i)
			}
			s, before = s.update(instances, now), word
		}
		if s.lasting(now.Add(time.Minute)) != c.want || s.since.Equal(now) && s.lasting(now.Add(59*time.Second)) {
			t.Errorf("%s: %+v", c.why, s)
		}
	}
}
