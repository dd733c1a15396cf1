package agent

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"heartbeat/cmd/heartbeat/internal/base/wait"
)

const (
	// flushTime bounds how long a request waits for the disk.
	flushTime = 5 * time.Second
	// saveRetry is the pause after a failed save.
	saveRetry = 2 * time.Second
)

var errDiskHangs = errors.New("the disk does not respond")

// saver keeps one file up to date from a goroutine of its own, so that a hung disk blocks nothing else. Requests that
// arrive during a write share the next one.
type saver struct {
	file *stateFile
	// save writes the current state and reports whether the file is up to date. final is set at shutdown.
	save func(final bool) bool
	wake chan struct{}
	last *attempt // the final one

	mu   sync.Mutex
	next *attempt // guarded by mu; has not read the state yet, so it covers every change made so far
}

// attempt is one call of saver.save.
type attempt struct {
	done chan struct{}
	err  error // set before done is closed
}

func newAttempt() *attempt { return &attempt{done: make(chan struct{})} }

func newSaver(file *stateFile, save func(final bool) bool) *saver {
	file.metrics.saved(file.name)
	return &saver{file: file, save: save, wake: make(chan struct{}, 1), next: newAttempt(), last: newAttempt()}
}

// Schedule has the state saved soon.
func (s *saver) Schedule() {
	wait.Signal(s.wake)
}

// Flush returns nil once every change made before the call is on disk.
func (s *saver) Flush(ctx context.Context) error {
	s.mu.Lock()
	next := s.next
	s.mu.Unlock()
	s.Schedule()
	return s.await(ctx, next, flushTime)
}

func (s *saver) await(ctx context.Context, a *attempt, limit time.Duration) error {
	select {
	case <-a.done:
		return a.err
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(limit):
		s.file.metrics.failed(s.file.name, errDiskHangs)
		return fmt.Errorf("the data directory does not respond: %s is not written yet", s.file.name)
	}
}

// run saves on request and after failures until ctx ends, and once more then.
func (s *saver) run(ctx context.Context) {
	var retry <-chan time.Time
	for {
		select {
		case <-s.wake:
		case <-retry:
		case <-ctx.Done():
			s.try(s.last, true)
			return
		}
		s.mu.Lock()
		current := s.next
		s.next = newAttempt()
		s.mu.Unlock()
		if retry = nil; !s.try(current, false) {
			retry = time.After(saveRetry)
		}
	}
}

func (s *saver) try(a *attempt, final bool) bool {
	defer close(a.done)
	if s.file.dir != nil && !s.save(final) {
		a.err = s.file.err
		return false
	}
	s.file.metrics.saved(s.file.name)
	return true
}
