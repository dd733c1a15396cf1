package boards

import (
	"context"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// latecomer has a view of its own.
type latecomer struct {
	Node
	view atomic.Pointer[membership.View]
}

func (l *latecomer) View() *membership.View { return l.view.Load() }

func TestStateThatPrecedesItsOwnerIsRequestedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		c := newCluster(t, ctx, 3)
		defer c.routines.Wait()
		defer cancel()
		seed := netip.MustParseAddrPort("10.0.0.0:7946")
		joiner := c.keepers[netip.MustParseAddrPort("10.0.0.1:7946")]
		owner := c.keepers[netip.MustParseAddrPort("10.0.0.2:7946")]
		node := &latecomer{Node: joiner.node}
		node.view.Store(newCluster(t, ctx, 2).view)
		joiner.node = node
		owner.Describe()
		time.Sleep(10 * time.Second)
		owner.AskForAll(seed) // which gives the seed its board
		time.Sleep(100 * time.Millisecond)

		joiner.AskForAll(seed)
		time.Sleep(700 * time.Millisecond)
		if !joiner.Incomplete() || joiner.Stats().Stranger == 0 {
			t.Errorf("incomplete is %v after dropping %d boards", joiner.Incomplete(), joiner.Stats().Stranger)
		}
		node.view.Store(c.view)
		time.Sleep(time.Second)
		if got := joiner.Snapshot().Of("n2"); joiner.Incomplete() || len(got) == 0 {
			t.Errorf("incomplete is %v with %d entries", joiner.Incomplete(), len(got))
		}
	})
}

func TestFirstPartialResponseDoesNotEndTheSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, t.Context(), 3)
		k := c.keepers[netip.MustParseAddrPort("10.0.0.0:7946")]
		k.Joining()
		time.Sleep(partialTimeout)
		for _, wantSyncing := range []bool{true, false} {
			k.noteResponse(&look{now: time.Now(), view: c.view}, &wire.Boards{Lacks: []uint64{marker, partialMarker}})
			if k.syncing() != wantSyncing {
				t.Errorf("syncing is %v", k.syncing())
			}
		}
	})
}
