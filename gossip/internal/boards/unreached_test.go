package boards

import (
	"slices"
	"testing"
	"time"
)

func TestSumsBackOffUntilSomethingChanges(t *testing.T) {
	var s sumSchedule
	now := time.Unix(1<<30, 0)
	sentAt := func(seconds int, sum uint32, unreached int) (times []int) {
		for second := range seconds {
			now = now.Add(time.Second)
			s.note(sum, unreached)
			if s.take(now, time.Second) {
				times = append(times, second)
			}
		}
		return times
	}
	for _, step := range []struct {
		name      string
		seconds   int
		sum       uint32
		unreached int
		want      []int
	}{
		{"no state", 5, 0, 2, nil},
		{"the first state", 100, 7, 2, []int{0, 2, 6, 14, 30, 60, 90}},
		{"a member is reached again", 25, 7, 1, []int{20}},
		{"another is not", 10, 7, 2, []int{0, 2, 6}},
		{"a change", 10, 8, 2, []int{0, 2, 6}},
	} {
		if got := sentAt(step.seconds, step.sum, step.unreached); !slices.Equal(got, step.want) {
			t.Errorf("%s: sums after %v s, want %v", step.name, got, step.want)
		}
	}
}
