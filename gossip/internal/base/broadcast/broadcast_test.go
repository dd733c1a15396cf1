package broadcast

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
)

// Messages of equal length are those that memberlist's queue confuses.
func TestEveryMessageIsSentUnlessReplaced(t *testing.T) {
	const transmits = 3
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 0))
		q := New(transmits, func() int { return 5 }, math.MaxInt)
		owed, latest := map[string]int{}, map[string]string{}
		take := func(room int) {
			for _, m := range q.Take(0, room) {
				if owed[string(m)]--; owed[string(m)] < 0 {
					t.Fatalf("seed %d: %.10q was sent too often", seed, m)
				}
			}
		}
		for i := range 30 {
			if rng.IntN(2) == 0 {
				take(4 * rng.IntN(4))
				continue
			}
			about, message := []string{"", "a", "b", "c"}[rng.IntN(4)], fmt.Sprintf("%04d", i)
			if about != "" {
				delete(owed, latest[about])
			}
			latest[about], owed[message] = message, transmits
			q.Put(about, []byte(message))
		}
		for range transmits {
			take(math.MaxInt)
		}
		for message, n := range owed {
			if n > 0 {
				t.Fatalf("seed %d: %s was lost with %d transmissions to go", seed, message, n)
			}
		}
		if q.Len() != 0 {
			t.Fatalf("seed %d: %d messages remain", seed, q.Len())
		}
	}
}

func TestAFullQueueDropsTheOldest(t *testing.T) {
	q := New(1, func() int { return 5 }, 2)
	for _, message := range []string{"a", "b", "c"} {
		q.Put("", []byte(message))
	}
	if n, got := q.Len(), fmt.Sprintf("%s", q.Take(0, 100)); n != 2 || got != "[c b]" {
		t.Errorf("%d messages: %s", n, got)
	}
}
