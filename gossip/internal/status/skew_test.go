package status

import (
	"slices"
	"testing"
	"time"
)

func TestSkewNamesTheOddClock(t *testing.T) {
	now := time.Date(2026, 12, 26, 12, 0, 0, 0, time.UTC)
	boot := time.Unix(60, 0)
	for _, tc := range []struct {
		own    time.Time
		others []time.Time
		want   []string
	}{
		{now, []time.Time{now.Add(-4 * time.Second), now.Add(20 * time.Second)}, nil},
		{now, []time.Time{time.UnixMilli(0)}, nil}, // an older release
		{now, []time.Time{now, boot}, []string{"b 57 years behind"}},
		{boot, []time.Time{now}, []string{"self 57 years behind"}},
		{now, []time.Time{now.Add(time.Hour), now}, []string{"a 1h0m0s ahead of"}},
	} {
		reports := make(map[string]*message)
		for i, clock := range tc.others {
			reports[string(rune('a'+i))] = &message{Wall: clock.UnixMilli()}
		}
		var got []string
		for _, f := range skewed("self", tc.own, reports) {
			got = append(got, f.Subject+" "+f.Args["offset"]+" "+f.Args["direction"])
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%v beside %v: got %q, want %q", tc.own, tc.others, got, tc.want)
		}
	}
}
