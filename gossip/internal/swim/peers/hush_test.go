package peers

import (
	"net"
	"runtime"
	"sync"
	"testing"
	"time"
)

// idleConn has the start of an encrypted stream to read, and discards what is written.
type idleConn struct{ net.Conn }

func (idleConn) SetDeadline(time.Time) error { return nil }
func (idleConn) Write(p []byte) (int, error) { return len(p), nil }
func (idleConn) Read(p []byte) (int, error)  { return copy(p, []byte{10, 0, 0, 0, 1, 0}), nil }

// withholds makes the calls of memberlist's sendLocalState, and yields to other streams between them.
func withholds(h *Hush, conn net.Conn) bool {
	_ = conn.SetDeadline(time.Time{})
	runtime.Gosched()
	withheld := h.Now()
	runtime.Gosched()
	_, _ = conn.Write(nil)
	return withheld
}

func TestConcurrentStreamsEachGetTheirOwnUserState(t *testing.T) {
	var h Hush
	accepted := func() net.Conn {
		conn := h.Accepted(idleConn{})
		_ = conn.SetDeadline(time.Time{})
		runtime.Gosched()
		_, _ = conn.Read(make([]byte, 16))
		return conn
	}
	var all sync.WaitGroup
	for name, c := range map[string]struct {
		open     func() net.Conn
		withheld bool
	}{
		"to another program": {func() net.Conn { return h.Dialled(idleConn{}, false) }, true},
		"to an agent":        {func() net.Conn { return h.Dialled(idleConn{}, true) }, false},
		"from an agent":      {accepted, false},
	} {
		for range 2 {
			all.Go(func() {
				for range 1000 {
					if withholds(&h, c.open()) != c.withheld {
						t.Errorf("a stream %s: the state was withheld: %v", name, !c.withheld)
						return
					}
				}
			})
		}
	}
	all.Wait()
}
