package netns

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// address6 is a node's address after LAN.UseIPv6.
func address6(node int) netip.Addr {
	return netip.AddrFrom16([16]byte{0xfd, 0x98, 14: byte((node + 1) >> 8), 15: byte(node + 1)})
}

// UseIPv6 replaces the IPv4 addresses of all hosts and of the calling process by IPv6 ones, in a /64. Loopback keeps
// both. Call it before anything uses the network.
func (l *LAN) UseIPv6() error {
	t := newThread()
	defer t.close()
	own, err := openNamespace()
	if err != nil {
		return err
	}
	defer unix.Close(own)
	hosts := len(l.net.nodes)
	for node, namespace := range append(l.net.nodes[:hosts:hosts], own) {
		if err := t.in(namespace, func() error { return switchToIPv6(node, hosts) }); err != nil {
			return fmt.Errorf("give host %d an IPv6 address: %w", node+1, err)
		}
	}
	l.ipv6 = true
	return nil
}

// switchToIPv6 works on the thread's namespace.
func switchToIPv6(node, hosts int) error {
	for _, iface := range []string{"lo", "eth0"} {
		if err := os.WriteFile("/proc/sys/net/ipv6/conf/"+iface+"/disable_ipv6", []byte("0"), 0); err != nil {
			return err
		}
	}
	link, err := netlink.LinkByName("eth0")
	if err != nil {
		return err
	}
	v4 := &netlink.Addr{IPNet: &net.IPNet{IP: address(node).AsSlice(), Mask: net.CIDRMask(prefix.Bits(), 32)}}
	v6 := &netlink.Addr{IPNet: &net.IPNet{IP: address6(node).AsSlice(), Mask: net.CIDRMask(64, 128)}, Flags: unix.IFA_F_NODAD}
	err = errors.Join(netlink.AddrDel(link, v4), netlink.AddrAdd(link, v6))
	for peer := 0; peer < hosts && err == nil; peer++ { // see introduce
		if peer != node {
			err = netlink.NeighSet(&netlink.Neigh{
				LinkIndex: link.Attrs().Index, Family: netlink.FAMILY_V6, State: netlink.NUD_PERMANENT,
				IP: address6(peer).AsSlice(), HardwareAddr: hardware(peer),
			})
		}
	}
	return err
}
