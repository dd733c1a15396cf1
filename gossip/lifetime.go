package gossip

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"heartbeat/gossip/internal/base/wait"
)

// lifetime bounds what a node does: nothing of it begins once Close has, and Close awaits what is under way.
type lifetime struct {
	ctx    context.Context // ends when Close begins
	cancel context.CancelFunc
	closed sync.Once
	left   atomic.Bool // the node has left its cluster

	opsMu   sync.RWMutex   // held for writing once, by Close, so that nothing begins after it
	looks   sync.WaitGroup // pings that need the engine until they end
	ops     sync.WaitGroup // operations that use the engine, and end when it does
	loop    sync.WaitGroup // goroutines that go on as long as the node does
	logging sync.WaitGroup // the goroutine that writes changes to the log
}

// begin opens an operation on the engine; the caller ends it with ops.Done.
func (l *lifetime) begin() error {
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

// during opens an operation whose context ends with ErrClosed when Close begins; the caller ends it with end.
func (l *lifetime) during(ctx context.Context) (_ context.Context, end func(), err error) {
	if err := l.begin(); err != nil {
		return nil, nil, err
	}
	ctx, giveUp := context.WithCancelCause(ctx)
	stop := context.AfterFunc(l.ctx, func() { giveUp(ErrClosed) })
	return ctx, func() {
		stop()
		giveUp(nil)
		l.ops.Done()
	}, nil
}

// tryLook starts f among the looks; false when none may begin any more.
func (l *lifetime) tryLook(f func(context.Context)) bool {
	l.opsMu.RLock()
	defer l.opsMu.RUnlock()
	if l.ctx.Err() != nil {
		return false
	}
	l.looks.Go(func() { f(l.ctx) })
	return true
}

// lookHere runs f as a look of the caller's, unless none may begin any more.
func (l *lifetime) lookHere(f func()) {
	l.opsMu.RLock()
	open := l.ctx.Err() == nil
	if open {
		l.looks.Add(1)
	}
	l.opsMu.RUnlock()
	if open {
		defer l.looks.Done()
		f()
	}
}

// goOn starts a goroutine that ends soon after ctx does; false when the node has left or is being closed.
func (l *lifetime) goOn(f func(context.Context)) bool {
	l.opsMu.RLock()
	defer l.opsMu.RUnlock()
	if l.ctx.Err() != nil || l.left.Load() {
		return false
	}
	l.loop.Go(func() { f(l.ctx) })
	return true
}

// sleep waits and says whether the node is still open.
func (l *lifetime) sleep(d time.Duration) bool { return wait.For(l.ctx, d) }
