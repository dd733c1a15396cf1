package transport

import (
	"cmp"
	"net/netip"
	"os"

	"golang.org/x/sys/unix"
)

// sendNow fails with EAGAIN if the send buffer is full, where package net would wait. Linux charges a packet to the
// socket while it waits for ARP, so packets to dead neighbors would hold up every ack for seconds.
func (s *sockets) sendNow(b, oob []byte, to netip.AddrPort) error {
	var addr unix.Sockaddr
	switch {
	case to.Addr().Zone() != "", s.ip.Is4() && !to.Addr().Is4(): // package net resolves zones, and explains errors
		return s.sendOrWait(b, oob, to)
	case s.ip.Is4():
		addr = &unix.SockaddrInet4{Port: int(to.Port()), Addr: to.Addr().As4()}
	default:
		addr = &unix.SockaddrInet6{Port: int(to.Port()), Addr: to.Addr().As16()}
	}
	var sendErr error
	err := s.reader.raw.Control(func(fd uintptr) { sendErr = unix.Sendmsg(int(fd), b, oob, addr, unix.MSG_DONTWAIT) })
	if sendErr == unix.EAFNOSUPPORT { // without IPv6 in the kernel, the wildcard socket is an IPv4 one
		return s.sendOrWait(b, oob, to)
	}
	return cmp.Or(err, os.NewSyscallError("sendmsg", sendErr))
}
