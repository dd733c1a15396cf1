//go:build linux

package main

import (
	"fmt"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// syncGate delays or fails a host's fsync and fdatasync calls, using seccomp_unotify(2). Unlike a frozen file system
// or a throttled cgroup, it leaves nothing behind when the harness is killed.
type syncGate struct {
	delay atomic.Int64 // a time.Duration
	errno atomic.Int32
}

// install applies the gate to the calling thread, which must stay locked, and to all processes that it starts.
func (g *syncGate) install() error {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: 0}, // the system call's number
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_FSYNC, Jt: 2},
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_FDATASYNC, Jt: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	listener, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_NEW_LISTENER,
		uintptr(unsafe.Pointer(&unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]})))
	if errno != 0 {
		return fmt.Errorf("install a seccomp filter for disk faults: %w", errno)
	}
	go g.serve(listener)
	return nil
}

func (g *syncGate) serve(listener uintptr) {
	for {
		ready := []unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}}
		if _, err := unix.Poll(ready, -1); err == nil && ready[0].Revents&unix.POLLHUP != 0 {
			return // no thread uses the filter any more
		}
		var call struct { // struct seccomp_notif
			id uint64
			_  [72]byte
		}
		if !notifyIoctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&call)) {
			continue
		}
		time.AfterFunc(time.Duration(g.delay.Load()), func() {
			response := struct { // struct seccomp_notif_resp
				id, _ uint64
				errno int32
				flags uint32
			}{id: call.id, errno: -g.errno.Load()}
			if response.errno == 0 {
				response.flags = unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE
			}
			notifyIoctl(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&response))
		})
	}
}

// notifyIoctl returns false if the intercepted call is gone because its process got a signal.
func notifyIoctl(listener, request uintptr, arg unsafe.Pointer) bool {
	for {
		switch _, _, errno := unix.Syscall(unix.SYS_IOCTL, listener, request, uintptr(arg)); errno {
		case 0, unix.ENOENT:
			return errno == 0
		case unix.EINTR:
		default:
			must(fmt.Errorf("intercept fsync: %w", errno))
		}
	}
}
