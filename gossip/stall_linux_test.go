package gossip

import (
	"net"
	"slices"
	"syscall"
	"testing"
	"time"

	"heartbeat/membership"
)

// besideAFullAcceptQueue returns a cluster whose third node is replaced by a listener with a full accept queue. If a
// node connects before the queue is full, that connection is real evidence of a stall, so the setup is repeated.
func besideAFullAcceptQueue(t *testing.T) []*Node {
	for attempt := 1; ; attempt++ {
		nodes := cluster(t, 3, outlastingStrayEvidence)
		listener := impersonate(t, nodes[2])
		socket, err := listener.(*net.TCPListener).SyscallConn()
		if err != nil {
			t.Fatal(err)
		}
		if failed := socket.Control(func(fd uintptr) { err = syscall.Listen(int(fd), 0) }); failed != nil || err != nil {
			t.Fatal(failed, err)
		}
		filler, err := net.DialTimeout("tcp", listener.Addr().String(), 2*time.Second) // a backlog of 0 holds one
		if err == nil {
			t.Cleanup(func() { filler.Close() })
			return nodes
		}
		if attempt == 5 {
			t.Fatal(err)
		}
	}
}

// Linux drops handshakes when the accept queue is full. A dial that hangs is no evidence of a stall.
func TestFullAcceptQueueLooksLikeASilentHost(t *testing.T) {
	nodes := besideAFullAcceptQueue(t)
	accepted := func(e membership.Entry) bool { return e.Kind == membership.EntryAccepted }
	for _, n := range nodes[:2] {
		eventually(t, func() error { return wantFailed(n, "n3") })
		if journal := n.Journal("n3"); slices.ContainsFunc(journal, accepted) {
			t.Errorf("%s saw a stall: %v", n.cfg.Name, journal)
		}
	}
}
