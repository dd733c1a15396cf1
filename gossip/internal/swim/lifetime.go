package swim

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
)

// Errors of operations that begin too late.
var (
	ErrClosed = errors.New("the node is closed")
	ErrLeft   = errors.New("the node has left the cluster")
)

// lifetime tracks the work of a detector and its owner. No work begins once Close has, and Close waits for the rest.
type lifetime struct {
	ctx    context.Context // canceled when Close begins
	cancel context.CancelFunc
	left   atomic.Bool

	opsMu sync.RWMutex   // Close holds it for writing while it cancels ctx
	ops   sync.WaitGroup // operations, which end when memberlist stops
	loop  sync.WaitGroup // goroutines, which end with ctx
}

// Context is canceled when Close begins.
func (l *lifetime) Context() context.Context { return l.ctx }

// Left reports whether the node has left its cluster.
func (l *lifetime) Left() bool { return l.left.Load() }

// Begin starts an operation that Close waits for, or returns ErrClosed or ErrLeft. The caller must call End.
func (l *lifetime) Begin() error {
	l.opsMu.RLock()
	defer l.opsMu.RUnlock()
	if l.ctx.Err() != nil {
		return ErrClosed
	}
	if l.left.Load() {
		return ErrLeft
	}
	l.ops.Add(1)
	return nil
}

// End ends an operation that Begin started.
func (l *lifetime) End() { l.ops.Done() }

// Fork runs f in a goroutine, as part of an operation that the caller has begun.
func (l *lifetime) Fork(f func()) { l.ops.Go(f) }

// During is Begin with a context that is canceled with ErrClosed when Close begins. The caller must call end.
func (l *lifetime) During(ctx context.Context) (_ context.Context, end func(), err error) {
	if err := l.Begin(); err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(l.ctx, func() { cancel(ErrClosed) })
	return ctx, func() {
		stop()
		cancel(nil)
		l.End()
	}, nil
}

// Go runs f in a goroutine that Close cancels and awaits. It returns false once the node has left or is closing.
func (l *lifetime) Go(f func(context.Context)) bool {
	l.opsMu.RLock()
	defer l.opsMu.RUnlock()
	if l.ctx.Err() != nil || l.left.Load() {
		return false
	}
	l.loop.Go(func() { f(l.ctx) })
	return true
}
