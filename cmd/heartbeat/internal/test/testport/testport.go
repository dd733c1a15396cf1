// Package testport gives tests port numbers that stay theirs while nothing listens on them.
//
// A port that was opened as ":0" and closed is not such a port: the kernel may give it to the next listener or
// connection of any process.
package testport

import (
	"net"
	"os"
	"runtime"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
)

// Ports are taken from first to first+count, below the ephemeral range of every supported system. A test owns port p
// while it listens on p+count, which excludes the tests of other processes too.
const (
	first = 10000
	count = 4000
)

var attempts atomic.Int64

// The first use of os.Process forks without syscall.ForkLock, to detect pidfd support. That must precede tryBind.
var _, _ = os.FindProcess(os.Getpid())

// Reserve returns a port of host that is free for TCP and UDP. No other test gets it until t ends.
func Reserve(t testing.TB, host string) int {
	t.Helper()
	var err error
	for range count {
		port := first + (os.Getpid()%count*61+int(attempts.Add(1)))%count
		var lock net.Listener
		if lock, err = net.Listen("tcp", join("127.0.0.1", port+count)); err != nil {
			continue
		}
		if err = tryBind(join(host, port)); err == nil {
			t.Cleanup(func() { _ = lock.Close() })
			return port
		}
		_ = lock.Close()
	}
	t.Fatalf("no port of %s is free: %v", host, err)
	return 0
}

// Address returns a reserved address of 127.0.0.1. It refuses connections until the test listens on it.
func Address(t testing.TB) string {
	t.Helper()
	return join("127.0.0.1", Reserve(t, "127.0.0.1"))
}

// Listen listens on a reserved address, which refuses connections once the listener is closed.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	ln, err := net.Listen("tcp", Address(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	return ln
}

func join(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

func tryBind(address string) error {
	// A child that is forked meanwhile would hold the port until its exec. On macOS, net takes this lock itself.
	if runtime.GOOS == "linux" {
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
	}
	tcp, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	defer tcp.Close()
	udp, err := net.ListenPacket("udp", address)
	if err != nil {
		return err
	}
	return udp.Close()
}
