package sessions

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestASlowReaderIsToldHowManyEventsItLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(1)
		defer c.end()
		n := c.nodes["n1"]
		const held, dropped = 1 << 16, 10
		for range (held + dropped) / 2 {
			open(t, n, "u", time.Hour)
			n.Close("u")
		}
		for _, want := range []struct{ from, id, lost uint64 }{
			{1, dropped + 1, dropped},
			{dropped, dropped + 1, 1},
			{dropped + 1, dropped + 1, 0},
			{held + dropped, held + dropped, 0},
		} {
			if ev, err := n.Next(t.Context(), want.from); err != nil || ev.ID != want.id || ev.Lost != want.lost {
				t.Errorf("got event %d with %d lost (%v), want %+v", ev.ID, ev.Lost, err, want)
			}
		}
	})
}
