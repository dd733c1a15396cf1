package virtual

import (
	"io"
	"net/http"
	"sync"
	"time"
)

// maxUnread bounds what an answer's reader may be behind, in bytes; then it is cut
// off.
const maxUnread = 64 << 20

// answer is an http.ResponseWriter inside of a bubble whose answer may be read outside.
// Writing never waits for the reader, for virtual time would stand still.
type answer struct {
	resp  http.Response // read by others once begun is closed; no status: nobody answers
	begun chan struct{}
	begin sync.Once
	more  chan struct{} // has an element when the following have changed

	mu     sync.Mutex
	unread []byte // guarded by mu
	ended  bool   // guarded by mu
}

// newAnswer must be called outside of the bubble when it is read there, because of the channels.
func newAnswer() *answer {
	a := &answer{begun: make(chan struct{}), more: make(chan struct{}, 1)}
	a.resp = http.Response{Header: make(http.Header), Body: a}
	return a
}

// Header implements http.ResponseWriter.
func (a *answer) Header() http.Header { return a.resp.Header }

// WriteHeader implements http.ResponseWriter.
func (a *answer) WriteHeader(status int) {
	a.begin.Do(func() {
		a.resp.StatusCode = status
		close(a.begun)
	})
}

// Write implements http.ResponseWriter.
func (a *answer) Write(p []byte) (int, error) {
	a.WriteHeader(http.StatusOK)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ended = a.ended || len(a.unread)+len(p) > maxUnread
	a.changed()
	if a.ended {
		return 0, io.ErrClosedPipe
	}
	a.unread = append(a.unread, p...)
	return len(p), nil
}

// Read implements the answer's body, for one reader.
func (a *answer) Read(p []byte) (int, error) {
	for {
		a.mu.Lock()
		n, ended := copy(p, a.unread), a.ended
		if a.unread = a.unread[n:]; len(a.unread) == 0 {
			a.unread = nil
		}
		a.mu.Unlock()
		switch {
		case n > 0 || len(p) == 0:
			return n, nil
		case ended:
			return 0, io.EOF
		}
		<-a.more
	}
}

// Close ends the answer, from either side.
func (a *answer) Close() error {
	a.begin.Do(func() { close(a.begun) })
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ended = true
	a.changed()
	return nil
}

func (a *answer) changed() {
	select {
	case a.more <- struct{}{}:
	default:
	}
}

// Flush implements http.Flusher: nothing is held back.
func (a *answer) Flush() {}

// SetReadDeadline is asked for by streams, and does nothing: the clock here is
// another than the reader's.
func (a *answer) SetReadDeadline(time.Time) error { return nil }

// SetWriteDeadline does nothing: see SetReadDeadline.
func (a *answer) SetWriteDeadline(time.Time) error { return nil }
