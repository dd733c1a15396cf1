package watchdog

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
)

func TestOneHungLoopStopsTheHeartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w Watchdog
		var beats atomic.Int32
		go w.Feed(t.Context(), 10*time.Second, zerolog.Nop(), func() { beats.Add(1) })
		a, b := w.Loop("a"), w.Loop("b")
		fed := func(working ...*Loop) bool {
			for range 10 {
				for _, l := range working {
					l.Renew(3 * time.Second)
				}
				beats.Store(0)
				time.Sleep(1500 * time.Millisecond)
			}
			return beats.Load() > 0
		}
		if both, one, again := fed(a, b), fed(a), fed(a, b); !both || one || !again {
			t.Errorf("fed with both loops: %v, with one: %v, with both again: %v", both, one, again)
		}
		if b.Stop(); !fed(a) {
			t.Error("a stopped loop still counts")
		}
	})
}

func TestAStalledObserverExpiresNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w Watchdog
		l := w.Loop("a")
		l.Renew(3 * time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		w.Run(ctx, time.Second, func(expired string) {
			if expired != "" {
				t.Error("the loop has expired")
			}
			l.Renew(3 * time.Second)
			time.Sleep(time.Minute)
		})
	})
}

func TestWatchdogInterval(t *testing.T) {
	for _, tt := range []struct {
		usec, pid string
		want      time.Duration
	}{
		{"", "", 0},
		{"30000000", "", 30 * time.Second},
		{"30000000", "42", 30 * time.Second},
		{"30000000", "43", 0},
		{"7200000000", "", 2 * time.Hour},
		{"2419200000000", "42", 4 * 7 * 24 * time.Hour},
		{"x", "", 0},
		{"0", "", 0},
		{"-5", "", 0},
		{"99999999999999999999", "", 0},
		{"9223372036854775807", "", 0},
	} {
		if got := watchdogInterval(tt.usec, tt.pid, 42); got != tt.want {
			t.Errorf("watchdogInterval(%q, %q) = %v, want %v", tt.usec, tt.pid, got, tt.want)
		}
	}
}
