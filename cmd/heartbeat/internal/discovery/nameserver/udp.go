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

// servePackets handles one query at a time, so a flood costs at most one core and no memory. It responds from the
// address to which the query was sent (RFC 2181 section 4.1).
func (s *Server) servePackets() error {
	in := make([]byte, dns.MaxMsgSize) // on Windows, a read fails if the packet is larger than the buffer
	var out []byte
	for {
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
	}
}
