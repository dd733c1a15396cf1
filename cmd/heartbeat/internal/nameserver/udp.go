package nameserver

import (
	"net"
	"net/netip"

	"github.com/miekg/dns"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

func listenUDP(addr netip.AddrPort) (*net.UDPConn, error) {
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(addr))
	if err == nil && isWildcard(conn) {
		// Either family may be unsupported. Without these options, the kernel chooses a response's source address.
		_ = ipv4.NewPacketConn(conn).SetControlMessage(ipv4.FlagDst, true)
		_ = ipv6.NewPacketConn(conn).SetControlMessage(ipv6.FlagDst, true)
	}
	return conn, err
}

func isWildcard(conn *net.UDPConn) bool { return conn.LocalAddr().(*net.UDPAddr).IP.IsUnspecified() }

// serveUDP handles one query at a time, so a flood costs at most one core and no memory. The kernel drops the excess.
func (s *Server) serveUDP() error {
	in := make([]byte, dns.MaxMsgSize) // on Windows, a read fails if the packet is larger than the buffer
	out := make([]byte, 2*maxPacket)
	exchange := s.exchange
	if isWildcard(s.udp) {
		exchange = s.exchangeWildcard
	}
	for {
		if err := exchange(in, out); err != nil {
			return err
		}
	}
}

func (s *Server) exchange(in, out []byte) error {
	n, client, err := s.udp.ReadFromUDPAddrPort(in)
	if err != nil {
		return err
	}
	if out = s.respond(out, in[:n], client.Addr(), false); len(out) > 0 {
		if _, err := s.udp.WriteToUDPAddrPort(out, client); err != nil {
			s.notSent(client.Addr(), err)
		}
	}
	return nil
}

// exchangeWildcard responds from the address to which the query was sent (RFC 2181 section 4.1).
func (s *Server) exchangeWildcard(in, out []byte) error {
	n, session, err := dns.ReadFromSessionUDP(s.udp, in)
	if err != nil {
		return err
	}
	client := session.RemoteAddr().(*net.UDPAddr).AddrPort().Addr()
	if out = s.respond(out, in[:n], client, false); len(out) > 0 {
		if _, err := dns.WriteToSessionUDP(s.udp, out, session); err != nil {
			s.notSent(client, err)
		}
	}
	return nil
}
