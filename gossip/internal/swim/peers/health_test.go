package peers

import (
	"fmt"
	"slices"
	"testing"
)

// The score that counts follows the engine's down at once, and up only when it stays there for longer than it takes to recover from others' failures.
func TestWhatOthersFailIsNoPoorHealth(t *testing.T) {
	steady := slices.Repeat([]int{4}, 8)
	for _, c := range []struct {
		name   string
		scores []int
		want   []int // what the core is told
	}{
		{"well", []int{0, 0, 1, 0}, nil},
		{"a partition ends", []int{0, 7, 6, 5, 4, 3, 2, 1, 0}, nil},
		{"many die one after the other", []int{3, 5, 4, 6, 5, 4, 0, 3, 5, 4, 3, 2, 1, 0}, nil},
		{"probes are slow for long", steady, []int{4}},
		{"and worse, and then well", slices.Concat(steady, slices.Repeat([]int{6, 5}, 4), []int{4, 3, 0}), []int{4, 5, 4, 3, 0}},
	} {
		t.Run(c.name, func(t *testing.T) {
			var h Health
			var got []int
			for _, score := range c.scores {
				if counts, changed := h.Note(score, 8); changed {
					got = append(got, counts)
				}
			}
			if fmt.Sprint(got) != fmt.Sprint(c.want) {
				t.Errorf("the core is told %v, want %v", got, c.want)
			}
		})
	}
}
