package gossip

import (
	"net"
	"slices"
	"syscall"
	"testing"

	"heartbeat/membership"
)

// Linux drops handshakes when the accept queue is full. A dial that hangs is no evidence of a stall.
func TestFullAcceptQueueLooksLikeASilentHost(t *testing.T) {
	nodes := cluster(t, 3, outlastingStrayEvidence)
	listener := impersonate(t, nodes[2])
	socket, err := listener.(*net.TCPListener).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	if failed := socket.Control(func(fd uintptr) { err = syscall.Listen(int(fd), 0) }); failed != nil || err != nil {
		t.Fatal(failed, err)
	}
	filler, err := net.Dial("tcp", listener.Addr().String()) // a backlog of 0 holds one connection
	if err != nil {
		t.Fatal(err)
	}
	defer filler.Close()
	accepted := func(e membership.Entry) bool { return e.Kind == membership.EntryAccepted }
	for _, n := range nodes[:2] {
		eventually(t, func() error { return wantFailed(n, "n3") })
		if journal := n.Journal("n3"); slices.ContainsFunc(journal, accepted) {
			t.Errorf("%s saw a stall: %v", n.cfg.Name, journal)
		}
	}
}
