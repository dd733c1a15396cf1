package boards

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/boards/board"
	"heartbeat/gossip/wire"
)

// No sums are exchanged here, as in a cluster whose gossip never settles.
func TestEntryOutlastsARestartWhoseGossipIsPartlyLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		c := newCluster(t, ctx, 2)
		defer c.routines.Wait()
		defer cancel()
		writer := c.keepers[netip.MustParseAddrPort("10.0.0.0:7946")]
		reader := c.keepers[netip.MustParseAddrPort("10.0.0.1:7946")]
		for _, k := range c.keepers {
			k.initial.done.Store(stamp(time.Now()))
		}
		if err := errors.Join(writer.Post("web", 2, []byte("passing")), writer.Post("later", 5, nil)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		writer.mu.Lock()
		current := writer.own.Board()
		writer.mu.Unlock()
		previous := board.Board{Run: current.Run - 1<<32, Slots: current.Slots}
		part := board.Board{Run: current.Run, Slots: current.Slots[2:]}
		reader.Hear(&wire.Boards{Boards: []wire.Board{onWire("n0", previous), onWire("n0", part)}}, 0)
		for began := time.Now(); time.Since(began) < 10*time.Second; {
			time.Sleep(100 * time.Millisecond)
			if !slices.ContainsFunc(reader.Snapshot().Of("n0"), func(e board.Shown) bool { return e.Kind == 2 }) {
				t.Fatalf("the entry is missing after %v", time.Since(began))
			}
		}
	})
}
