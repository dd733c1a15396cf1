package detection

import (
	"net"
	"slices"
	"syscall"
	"testing"
	"time"

	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/membership"
)

func fillAcceptQueue(t *testing.T, listener net.Listener) {
	socket, err := listener.(*net.TCPListener).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	if failed := socket.Control(func(fd uintptr) { err = syscall.Listen(int(fd), 0) }); failed != nil || err != nil {
		t.Fatal(failed, err)
	}
	filler, err := net.DialTimeout("tcp", listener.Addr().String(), 2*time.Second) // a backlog of 0 holds one
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { filler.Close() })
}

// Linux drops handshakes when the accept queue is full. A dial that hangs is no evidence of a stall.
func TestFullAcceptQueueLooksLikeASilentHost(t *testing.T) {
	nodes := harness.Cluster(t, 2, tolerantOfStalls)
	impersonate(t, nodes, func(listener net.Listener) { fillAcceptQueue(t, listener) })
	accepted := func(e membership.Entry) bool { return e.Kind == membership.EntryAccepted }
	for _, n := range nodes {
		harness.Eventually(t, func() error { return wantFailed(n, "n3") })
		if journal := n.Journal("n3"); slices.ContainsFunc(journal, accepted) {
			t.Errorf("%s saw a stall: %v", harness.Name(n), journal)
		}
	}
}
