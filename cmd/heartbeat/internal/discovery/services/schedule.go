package services

import (
	"context"
	"math/rand/v2"
	"time"

	"heartbeat/cmd/heartbeat/internal/discovery/services/check"
	"heartbeat/cmd/heartbeat/internal/discovery/services/health"
	"heartbeat/gossip/usertext/words"
)

const (
	// firstLook is the time within which a check runs first.
	firstLook = time.Second
	// endTime is how long a program that was ended may take to go. Past that the run
	// counts as failed, and the next one waits for it.
	endTime = 500 * time.Millisecond
	// confirmEvery and retryEvery cap the interval of a check that keeps its instance from getting traffic.
	confirmEvery = 2 * time.Second
	retryEvery   = 5 * time.Second
	// loopSlack is how late a loop may be before the watchdog takes it for hung.
	loopSlack = 2 * time.Second
)

// interval is the time from the start of the last run to the next.
func (w *watched) interval() time.Duration {
	switch grade, _ := w.state.Grade(); {
	case w.state.Confirming():
		return min(w.Every, confirmEvery)
	case grade == health.Failing:
		return min(w.Every, max(retryEvery, 10*w.took)) // an expensive check must not run all the time
	}
	return w.Every
}

// watch runs a check until ctx ends, one run at a time. report gets each outcome and its duration, and returns the
// next interval. A signal on wake starts the next run early.
func (s *Services) watch(ctx context.Context, c check.Check, wake <-chan struct{},
	report func(health.Outcome, time.Duration) time.Duration) {
	next := time.Now().Add(rand.N(min(c.Every, firstLook)))
	loop := s.opts.Watchdog.Loop("check " + c.Name())
	defer loop.Stop()
	for spread := false; ; {
		loop.Renew(time.Until(next) + loopSlack)
		select {
		case <-time.After(time.Until(next)):
		case <-wake:
			next, spread = time.Now(), false
		case <-ctx.Done():
			return
		}
		begin := time.Now()
		done := make(chan health.Outcome, 1)
		go func() { done <- s.look(ctx, c) }()
		var pause time.Duration
		for pause == 0 {
			loop.Renew(c.Timeout + endTime + loopSlack)
			select {
			case outcome := <-done:
				pause = report(outcome, time.Since(begin))
			case <-time.After(c.Timeout + endTime):
				stuck := "timed out after " + words.Duration(c.Timeout) + " and cannot be killed"
				report(health.Outcome{Grade: health.Failing, Text: stuck}, time.Since(begin))
			case <-ctx.Done():
				select {
				case <-done:
				case <-time.After(endTime):
				}
				return
			}
		}
		// Checks that start together must not stay together, so the first full interval is cut by up to half.
		if !spread && pause == c.Every {
			pause, spread = pause-rand.N(pause/2), true
		}
		if next = next.Add(pause); next.Before(time.Now()) {
			next = time.Now()
		}
	}
}
