// Package sample has tests for seedtest to run. One fails on purpose.
package sample

import (
	crand "crypto/rand"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestRealTime(t *testing.T) {
	if os.Getenv("HEARTBEAT_REPLAY_SEED") != "" {
		t.Error("a real-time test runs in a seeded process")
	}
}

func TestDirect(t *testing.T) { synctest.Test(t, func(*testing.T) {}) }

func TestFails(t *testing.T) { t.Run("subtest", helper) }

func helper(t *testing.T) { new(world).run(t) }

type world struct{ garbage []byte }

// run fails with a hash of all that usually differs between runs. It leaves 500 MB of garbage.
func (w *world) run(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var wg sync.WaitGroup
		trace, pool := fnv.New64(), sync.Pool{New: func() any { return rand.Int() }}
		for worker := range 10 {
			wg.Go(func() {
				for range 100 {
					item := pool.Get()
					time.Sleep(rand.N(time.Duration(3)) * time.Second)
					pool.Put(item)
					w.garbage = make([]byte, 500_000)
					for key := range map[int]bool{1: true, 2: true, 3: true} {
						fmt.Fprint(trace, worker, key, item, crand.Text())
					}
				}
			})
		}
		wg.Wait()
		var memory runtime.MemStats
		runtime.ReadMemStats(&memory)
		t.Errorf("trace %x at %v, collected: %v", trace.Sum64(), time.Now().UTC(), memory.HeapSys < 200<<20)
	})
}
