package virtual

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/wire"
	"heartbeat/simulator/engine"
	"heartbeat/simulator/engine/virtual/fabric"
)

// Virtual time cannot stop one node's timers, so a pause has three parts. The fabric holds the node's traffic. A
// goroutine that sends a ping waits for the end of the pause, so that no probe fails meanwhile. And what follows from
// timers that were already running is recorded at that end, when a stopped process would act on them.

// report is something that a node has seen.
type report func(rec engine.Recorder, at time.Duration)

// life is the transport of one process of a node, and its way to the recorder.
type life struct {
	*fabric.Endpoint
	play   *play
	killed atomic.Bool

	mu       sync.Mutex
	resumed  chan struct{} // guarded by mu; nil unless paused
	deferred []report      // guarded by mu
}

// WriteTo implements memberlist.Transport. Only pings wait: other packets may be sent under a lock, and a goroutine
// that waits for a lock stops virtual time.
func (l *life) WriteTo(packet []byte, addr string) (time.Time, error) {
	l.mu.Lock()
	resumed := l.resumed
	l.mu.Unlock()
	if resumed != nil && l.play.hasPing(packet) {
		<-resumed
	}
	return l.Endpoint.WriteTo(packet, addr)
}

// WriteToAddress implements memberlist.NodeAwareTransport.
func (l *life) WriteToAddress(packet []byte, to memberlist.Address) (time.Time, error) {
	return l.WriteTo(packet, to.Addr)
}

func (p *play) hasPing(packet []byte) (found bool) {
	_ = p.peeker.Peek(packet, func(s wire.Seen) { // nodes send nothing unreadable
		found = found || s.Kind == wire.Ping || s.Kind == wire.IndirectPing
	})
	return found
}

// record passes a report on. What a killed process still sees while its goroutines end, no real one would have seen.
func (l *life) record(r report) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.killed.Load():
	case l.resumed != nil:
		l.deferred = append(l.deferred, r)
	default:
		l.play.record(r)
	}
}

func (l *life) pause() {
	l.Freeze()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.resumed == nil {
		l.resumed = make(chan struct{})
	}
}

func (l *life) resume() {
	l.Thaw()
	l.release()
}

// release ends the wait of the pings, and records the deferred reports.
func (l *life) release() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.resumed == nil {
		return
	}
	close(l.resumed)
	for _, r := range l.deferred {
		l.play.record(r)
	}
	l.resumed, l.deferred = nil, nil
}

// forget drops all further reports.
func (l *life) forget() {
	l.killed.Store(true)
	l.mu.Lock()
	l.deferred = nil
	l.mu.Unlock()
	l.release()
}
