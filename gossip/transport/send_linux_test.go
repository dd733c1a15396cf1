//go:build system

package transport

import (
	"net"
	"net/netip"
	"runtime"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"heartbeat/simulator/testtier"
)

// denySendmmsg makes that system call fail in this goroutine, whose thread ends with it.
func denySendmmsg(errno unix.Errno) error {
	runtime.LockOSThread()
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the call
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_SENDMMSG, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(errno)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	_, _, failure := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program)))
	if failure != 0 {
		return failure
	}
	return nil
}

func TestPacketsAreSentWhereSendmmsgIsDenied(t *testing.T) {
	testtier.System(t)
	for _, errno := range []unix.Errno{unix.EPERM, unix.ENOSYS} {
		t.Run(unix.ErrnoName(errno), func(t *testing.T) {
			conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			reader, err := newBatchReader(conn)
			if err != nil {
				t.Fatal(err)
			}
			testtier.Need(t, denySendmmsg(errno) == nil, "seccomp")
			s := &sockets{udp: conn, reader: reader, ip: netip.MustParseAddr("127.0.0.1")}
			if err := s.sendNow([]byte("ping"), nil, conn.LocalAddr().(*net.UDPAddr).AddrPort()); err != nil {
				t.Fatal(err)
			}
			_ = conn.SetReadDeadline(time.Now().Add(time.Minute))
			packet := make([]byte, 8)
			if n, err := conn.Read(packet); err != nil || string(packet[:n]) != "ping" {
				t.Errorf("received %q, %v", packet[:n], err)
			}
		})
	}
}
