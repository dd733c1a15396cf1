package sessions

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip/internal/sessions/session"
)

// BenchmarkOpen is for CPU profiles of 100,000 opens with their replication. Its time is mostly waiting.
func BenchmarkOpen(b *testing.B) {
	all := make([]session.Session, 100_000)
	for i := range all {
		all[i] = session.Session{ID: fmt.Sprintf("%016x-%016x", rand.Uint64(), i), TTL: time.Hour, Note: "room 7, seat 12"}
	}
	for b.Loop() {
		c := newClusterWith(3, testConfig, b.TempDir())
		owner := c.nodes["n1"]
		for batch := range slices.Chunk(all, 500) {
			if err := owner.OpenAll(batch, func(*session.Own) {}); err != nil {
				b.Fatal(err)
			}
		}
		for owner.Stats().Unsafe > 0 {
			time.Sleep(collect)
		}
		for _, n := range c.nodes {
			n.cancel()
			if err := n.CloseStore(b.Context()); err != nil {
				b.Fatal(err)
			}
		}
	}
}
