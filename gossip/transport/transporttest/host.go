package transporttest

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
)

// Host returns a random loopback address, so that other programs do not compete for its ports. Only Linux routes all of
// 127.0.0.0/8; elsewhere it returns 127.0.0.1.
func Host() string {
	if !manyLoopbacks() {
		return "127.0.0.1"
	}
	return fmt.Sprintf("127.%d.%d.%d", 64+rand.IntN(128), rand.IntN(256), 1+rand.IntN(254))
}

// NeedLoopbacks skips a test that needs several IPv4 loopback addresses if the machine has only one, as macOS does.
func NeedLoopbacks(t testing.TB) {
	t.Helper()
	if !manyLoopbacks() {
		t.Skip("SKIPPED: this test needs all of 127.0.0.0/8")
	}
}

var manyLoopbacks = sync.OnceValue(func() bool {
	conn, err := net.ListenPacket("udp", "127.64.0.1:0")
	return err == nil && conn.Close() == nil
})
