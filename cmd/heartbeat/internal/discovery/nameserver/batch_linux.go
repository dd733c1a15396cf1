package nameserver

import (
	"net/netip"
	"os"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

const batchSize = 16

// mmsghdr is the kernel's struct mmsghdr.
type mmsghdr struct {
	unix.Msghdr
	size uint32
}

// batch holds the buffers for one recvmmsg and one sendmmsg. golang.org/x/net would allocate for every packet.
type batch struct {
	queries, responses [batchSize]mmsghdr
	slots              [batchSize]struct {
		client        unix.RawSockaddrInet6 // large enough for IPv4 too
		inVec, outVec unix.Iovec
		in, out       []byte
	}
}

// serveUDP is servePackets with fewer system calls. A wildcard socket needs the control messages of servePackets.
func (s *Server) serveUDP() error {
	conn, err := s.udp.SyscallConn()
	if err != nil || isWildcard(s.udp) {
		return s.servePackets()
	}
	b := new(batch)
	for i := range b.slots {
		slot := &b.slots[i]
		slot.in = make([]byte, maxPacket)
		slot.inVec.Base = &slot.in[0]
		slot.inVec.SetLen(maxPacket)
		b.queries[i].Msghdr = unix.Msghdr{
			Name: (*byte)(unsafe.Pointer(&slot.client)), Namelen: unix.SizeofSockaddrInet6, Iov: &slot.inVec, Iovlen: 1,
		}
	}
	var (
		unsent []mmsghdr
		n      int
		errno  syscall.Errno
	)
	receive := func(fd uintptr) bool {
		n, errno = mmsg(unix.SYS_RECVMMSG, fd, b.queries[:])
		return errno != unix.EAGAIN
	}
	send := func(fd uintptr) bool { n, errno = mmsg(unix.SYS_SENDMMSG, fd, unsent); return errno != unix.EAGAIN }
	for {
		if err := conn.Read(receive); err != nil {
			return err
		}
		if errno != 0 {
			return os.NewSyscallError("recvmmsg", errno)
		}
		for unsent = b.respond(s, n); len(unsent) > 0; unsent = unsent[n:] {
			if err := conn.Write(send); err != nil {
				return err
			}
			if errno != 0 { // an error concerns only the first message
				s.notSent(unsent[0].client(), errno)
				n = 1
			}
		}
	}
}

func (b *batch) respond(s *Server, received int) []mmsghdr {
	responses := b.responses[:0]
	for i, m := range b.queries[:received] {
		slot := &b.slots[i]
		if slot.out = s.respond(slot.out, slot.in[:m.size], m.client(), false); len(slot.out) > 0 {
			slot.outVec.Base = &slot.out[0]
			slot.outVec.SetLen(len(slot.out))
			m.Iov, m.Flags = &slot.outVec, 0
			responses = append(responses, m)
		}
	}
	return responses
}

// mmsg bypasses the scheduler, which is safe because the socket never blocks.
func mmsg(call, fd uintptr, messages []mmsghdr) (int, syscall.Errno) {
	for {
		n, _, errno := unix.RawSyscall6(call, fd, uintptr(unsafe.Pointer(&messages[0])), uintptr(len(messages)), 0, 0, 0)
		if errno != unix.EINTR {
			return int(n), errno
		}
	}
}

func (m *mmsghdr) client() netip.Addr {
	if v4 := (*unix.RawSockaddrInet4)(unsafe.Pointer(m.Name)); v4.Family == unix.AF_INET {
		return netip.AddrFrom4(v4.Addr)
	}
	return netip.AddrFrom16((*unix.RawSockaddrInet6)(unsafe.Pointer(m.Name)).Addr)
}
