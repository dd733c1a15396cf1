package gossip

import (
	"errors"
	"slices"
	"testing"
)

// All hosts usually have one list of seeds, which includes their own addresses. If each started a cluster while the
// others are unreachable, a partition at boot would give several clusters.
func TestOwnSeedStartsNoClusterWhileAnotherSeedIsDown(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		down := start(t, quick("n1"))
		n := start(t, quick("n2"))
		seeds := slices.Concat(seedOf(down), seedOf(n))
		down.Close()
		_, err := n.Join(t.Context(), seeds)
		if failed, ok := errors.AsType[*SeedError](err); !ok || failed.Seed != seeds[0] {
			t.Errorf("beside a seed that is down, Join returned %v", err)
		}
		if _, err := n.Join(t.Context(), seedOf(n)); err != nil {
			t.Errorf("as its only seed, Join returned %v", err)
		}
	})
}
