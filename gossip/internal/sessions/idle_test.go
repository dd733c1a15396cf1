package sessions

import (
	"runtime"
	"testing"
	"time"

	"github.com/rs/zerolog"
)

// Every node has a keeper, and most never see a session.
func TestKeeperWithoutSessionsIsSmall(t *testing.T) {
	var before, after runtime.MemStats
	keepers := make([]*Manager, 100)
	runtime.ReadMemStats(&before)
	for i := range keepers {
		keepers[i] = New(struct{ Node }{}, "n1", testConfig, time.Now(), zerolog.Nop())
	}
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / uint64(len(keepers)); each > 8<<10 {
		t.Errorf("a keeper takes %d bytes, want 8 KiB at most", each)
	}
}
