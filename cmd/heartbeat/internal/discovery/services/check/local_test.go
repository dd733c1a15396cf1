package check

import (
	"net"
	"syscall"
	"testing"
	"time"

	"heartbeat/cmd/heartbeat/internal/discovery/services/health"
)

func TestLocalErrorIsNoEvidence(t *testing.T) {
	for errno, want := range map[syscall.Errno]health.Grade{
		syscall.EMFILE: health.Passing, syscall.EADDRNOTAVAIL: health.Passing, syscall.EHOSTUNREACH: health.Failing,
	} {
		state := health.New("tcp", 1, 1)
		state.Add(time.Now(), health.Outcome{})
		err := &net.OpError{Op: "dial", Addr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}, Err: errno}
		state.Add(time.Now(), Check{}.unreached(t.Context(), err))
		if got, _ := state.Grade(); got != want {
			t.Errorf("after %v the grade is %v, want %v", errno, got, want)
		}
	}
}
