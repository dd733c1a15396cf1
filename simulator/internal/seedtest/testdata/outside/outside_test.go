// Package outside tests the seeded runtime against goroutines that belong to no bubble. It fails on the stock runtime.
package outside

import (
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// workers is more than a P's run queue holds, so the queue spills.
const workers = 600

var garbage []byte

// schedule returns the order in which the goroutines of a bubble run. Each of them also calls during.
func schedule(t *testing.T, during func()) (order []int) {
	synctest.Test(t, func(*testing.T) {
		var wg sync.WaitGroup
		for worker := range workers {
			wg.Go(func() {
				for range 10 {
					for range 5 { // the queue also spills in the middle of an instant
						wg.Go(func() { order = append(order, worker) })
					}
					garbage = make([]byte, 50_000) // enough for a collection after each instant
					during()
					time.Sleep(time.Second)
				}
			})
		}
		wg.Wait()
	})
	return order
}

func TestOrder(t *testing.T) {
	nothing := func() {}
	schedule(t, nothing) // the runtime's own goroutines have started by its end
	want := schedule(t, nothing)

	var ran atomic.Int64
	count := func() { ran.Add(1) }
	wake := make(chan struct{}, 10*workers)
	defer close(wake)
	for _, c := range []struct {
		name           string
		before, during func()
	}{
		{"runnable at the start", func() { go count() }, nothing},
		{"finalizers", nothing, func() { runtime.SetFinalizer(new([64]byte), func(*[64]byte) { count() }) }},
		{"cleanups", nothing, func() { runtime.AddCleanup(new([64]byte), func(int) { count() }, 0) }},
		{"woken by the bubble", func() { go func() { <-wake; count() }() }, func() { wake <- struct{}{} }},
	} {
		ran.Store(0)
		c.before()
		if !slices.Equal(schedule(t, c.during), want) {
			t.Errorf("%s: the bubble's goroutines ran in another order", c.name)
		}
		if ran.Load() == 0 {
			t.Errorf("%s: nothing ran outside the bubble", c.name)
		}
	}
}

// The timeout of go test is such a timer.
func TestRealTimersFireBesideABusyBubble(t *testing.T) {
	var fired atomic.Bool
	time.AfterFunc(time.Millisecond, func() { fired.Store(true) })
	synctest.Test(t, func(t *testing.T) {
		for range 10_000_000 {
			if fired.Load() {
				return
			}
			time.Sleep(time.Second)
		}
		t.Error("the bubble starves other goroutines")
	})
}
