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
		conn := h.Accepted(idleConn{}, func() bool { return false })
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

// A stream that kept its turn while it waits for its peer would hold up all state exchanges.
func TestTurnEndsBeforeAStreamIsUsed(t *testing.T) {
	var h Hush
	for name, use := range map[string]func(net.Conn){
		"Read":  func(c net.Conn) { _, _ = c.Read(nil) },
		"Write": func(c net.Conn) { _, _ = c.Write(nil) },
		"Close": func(c net.Conn) { _ = c.Close() },
	} {
		conn := h.Dialled(watchedConn{used: func() {
			if h.Now() {
				t.Fatalf("%s has the turn", name)
			}
		}}, false)
		_ = conn.SetDeadline(time.Time{})
		use(conn)
	}
	_ = h.Accepted(idleConn{}, func() bool { return false }).SetDeadline(time.Time{})
	if h.Now() {
		t.Error("an inbound stream has a turn before its request")
	}
}

// watchedConn reports each use.
type watchedConn struct {
	idleConn
	used func()
}

func (c watchedConn) Read([]byte) (int, error)  { return 0, c.Close() }
func (c watchedConn) Write([]byte) (int, error) { return 0, c.Close() }

func (c watchedConn) Close() error {
	c.used()
	return nil
}
