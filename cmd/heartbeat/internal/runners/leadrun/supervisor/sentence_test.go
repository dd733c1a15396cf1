//go:build unix

package supervisor

import (
	"testing"
	"time"
)

func TestSentence(t *testing.T) {
	const s = time.Second
	lease := sentence{Until: 10 * s, Length: 3 * s, Notice: 3 * s, Grace: 5 * s}
	short := sentence{Until: 10 * s, Length: s, Notice: 200 * time.Millisecond, Grace: 5 * s}
	asked := func(at time.Duration) sentence { l := lease; l.asked = at; return l }
	killed := lease
	killed.now = true
	for _, tc := range []struct {
		name string
		sentence
		now, next time.Duration
		want      measure
	}{
		{"runs", lease, 2 * s, 7 * s, wait},
		{"nobody has renewed it", lease, 7 * s, 9500 * time.Millisecond, ask},
		{"the end is near", lease, 9500 * time.Millisecond, 0, kill},
		{"woken long after the end", lease, 500 * s, 0, kill},
		{"asked to end, and does", asked(2 * s), 3 * s, 7 * s, wait},
		{"has used up its grace", asked(2 * s), 7 * s, 0, kill},
		{"has grace, but the lease ends", asked(8 * s), 9500 * time.Millisecond, 0, kill},
		{"a short lease has a short margin", short, 9800 * time.Millisecond, 9900 * time.Millisecond, ask},
		{"to be killed", killed, 1 * s, 0, kill},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got, next := tc.due(tc.now)
			if got != tc.want || got != kill && next != tc.next {
				t.Errorf("measure %v, again at %v; want %v, %v", got, next, tc.want, tc.next)
			}
		})
	}
}
