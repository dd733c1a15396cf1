package transport

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"
)

// hostAddr is an address of this host.
type hostAddr struct {
	addr  netip.Addr
	bits  int // the length of its prefix
	index int // of its interface

	temporary  bool // an IPv6 privacy address (RFC 8981)
	tentative  bool // duplicate address detection (DAD) is running, or has failed
	noDAD      bool // it was added without that detection
	deprecated bool
	expires    bool

	// describe sets these.
	iface  string
	down   bool
	noLink bool // it is down, or has no carrier
	bridge bool // other hosts usually cannot reach a bridge of containers or virtual machines
	uplink bool // the default route uses it
}

// describe returns the addresses with the properties of their interfaces.
func describe(addrs []hostAddr) (list []hostAddr, err error) {
	ifaces, err := net.Interfaces()
	// Only a default route leads to the documentation addresses (RFC 5737, RFC 3849).
	v4 := routeSource(netip.MustParseAddrPort("192.0.2.1:9"))
	v6 := find(addrs, routeSource(netip.MustParseAddrPort("[2001:db8::1]:9")))
	for _, iface := range ifaces {
		_, noBridge := os.Stat("/sys/class/net/" + iface.Name + "/bridge")
		for _, a := range addrs {
			if a.index == iface.Index {
				a.iface, a.down, a.bridge = iface.Name, iface.Flags&net.FlagUp == 0, noBridge == nil
				a.noLink = iface.Flags&net.FlagRunning == 0
				a.uplink = a.addr == v4 || a.addr.Is6() && a.index == v6.index // see ownFor
				list = append(list, a)
			}
		}
	}
	return list, err
}

func readHost() ([]hostAddr, error) {
	addrs, err := readAddrs()
	if err != nil {
		return nil, err
	}
	return describe(addrs)
}

// find returns the zero hostAddr if the list lacks the address.
func find(list []hostAddr, addr netip.Addr) hostAddr {
	if i := slices.IndexFunc(list, func(a hostAddr) bool { return a.addr == addr }); i >= 0 {
		return list[i]
	}
	return hostAddr{}
}

// route leads to a peer. from is the source address that the kernel selects, or invalid if there is no route.
type route struct{ to, from netip.Addr }

func routesTo(peers []netip.AddrPort) (routes []route) {
	for _, peer := range peers[:min(len(peers), MaxHints)] {
		routes = append(routes, route{to: peer.Addr(), from: routeSource(peer)})
	}
	return routes
}

// routeSource connects a UDP socket, which sends nothing.
func routeSource(to netip.AddrPort) netip.Addr {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(to))
	if err != nil {
		return netip.Addr{}
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}

// canBind is also true for some addresses that no interface lists, such as 127.0.0.2.
func canBind(addr netip.Addr) bool {
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(addr, 0)))
	if err != nil {
		return !errors.Is(err, syscall.EADDRNOTAVAIL) // other errors say nothing about the address
	}
	_ = conn.Close()
	return true
}
