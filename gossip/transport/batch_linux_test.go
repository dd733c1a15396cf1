package transport

import (
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestRawCallDoesNotWaitOnABlockingSocket(t *testing.T) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(fd)
	const timeout = 10 * time.Second
	if err := unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, new(unix.NsecToTimeval(int64(timeout)))); err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	_, errno := transferNow(unix.SYS_RECVMMSG, uintptr(fd), new(mmsghdr), 1)
	if took := time.Since(began); errno != unix.EAGAIN || took >= timeout {
		t.Errorf("got %q after %v, want EAGAIN at once", errno, took)
	}
}

func TestReceiveBuffersAreOffTheHeap(t *testing.T) {
	conn := open(t, Config{}).socks.Load().udp
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := newBatchReader(conn)
	runtime.ReadMemStats(&after)
	if size := after.TotalAlloc - before.TotalAlloc; err != nil || size >= batchSize*maxPacket {
		t.Errorf("a reader takes %d bytes of the heap: %v", size, err)
	}
}
