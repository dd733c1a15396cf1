package transport

import (
	"net/netip"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// sendNow fails with EAGAIN if the send buffer is full, where package net would wait. Linux charges a packet to the
// socket while it waits for ARP, so packets to dead neighbors would hold up every ack for seconds.
func (s *sockets) sendNow(b, oob []byte, to netip.AddrPort) error {
	var msg mmsghdr
	port := networkOrder(new(to.Port()))
	switch {
	case to.Addr().Zone() != "", s.ip.Is4() && !to.Addr().Is4(): // package net resolves zones, and explains errors
		return s.sendOrWait(b, oob, to)
	case s.ip.Is4():
		name := unix.RawSockaddrInet4{Family: unix.AF_INET, Port: port, Addr: to.Addr().As4()}
		msg.hdr.Name, msg.hdr.Namelen = (*byte)(unsafe.Pointer(&name)), unix.SizeofSockaddrInet4
	default:
		name := unix.RawSockaddrInet6{Family: unix.AF_INET6, Port: port, Addr: to.Addr().As16()}
		msg.hdr.Name, msg.hdr.Namelen = (*byte)(unsafe.Pointer(&name)), unix.SizeofSockaddrInet6
	}
	msg.hdr.Iov = &unix.Iovec{Base: unsafe.SliceData(b)}
	msg.hdr.Iov.SetLen(len(b))
	msg.hdr.SetIovlen(1)
	msg.hdr.Control = unsafe.SliceData(oob)
	msg.hdr.SetControllen(len(oob))

	var errno unix.Errno
	// On 32-bit x86, sendmsg has had a number of its own only since Linux 4.3.
	err := s.reader.raw.Control(func(fd uintptr) { _, errno = transferNow(unix.SYS_SENDMMSG, fd, &msg, 1) })
	switch errno {
	case 0:
		return err
	case unix.EAFNOSUPPORT: // without IPv6 in the kernel, the wildcard socket is an IPv4 one
		return s.sendOrWait(b, oob, to)
	}
	return os.NewSyscallError("sendmmsg", errno)
}
