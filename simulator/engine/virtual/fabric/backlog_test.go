package fabric

import (
	"testing"
	"testing/synctest"
)

func TestBacklogKeepsOrderAndLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 3 * smallChannel
		done := make(chan struct{})
		b := newBacklog[int](limit, true, done)
		written, read := 0, 0
		for _, reads := range []int{1, smallChannel, limit, smallChannel + 1} {
			for b.put(written) {
				written++
			}
			if written-read != limit {
				t.Fatalf("it holds %d items, want %d", written-read, limit)
			}
			for range reads {
				if got := <-b.out; got != read {
					t.Fatalf("got item %d, want %d", got, read)
				}
				read++
			}
			synctest.Wait()
		}
		close(done)
		if left := b.drain(); len(left) != written-read {
			t.Errorf("drained %d items, want %d", len(left), written-read)
		}
	})
}
