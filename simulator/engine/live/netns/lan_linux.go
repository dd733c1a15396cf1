package netns

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/vishvananda/netlink"
	ns "github.com/vishvananda/netns"
	"golang.org/x/sys/unix"
)

// LAN is the engine's network without its agents, for test harnesses that start their own processes. Hosts are
// numbered from 0, and each has one interface, eth0. A LAN lasts until the process exits.
type LAN struct {
	net  *network
	hub  *netlink.Handle
	ipv6 bool
}

// NewLAN connects the given number of hosts and the calling process to one bridge. The caller must be in an empty
// network namespace of its own. It gets the address after the last host's.
func NewLAN(hosts int) (_ *LAN, err error) {
	t := newThread()
	defer t.close()
	l := new(LAN)
	if l.net, err = newNetwork(t, hosts); err != nil {
		return nil, err
	}
	if l.hub, err = netlink.NewHandleAt(ns.NsHandle(l.net.hub), unix.NETLINK_ROUTE); err != nil {
		return nil, fmt.Errorf("open the bridge's namespace: %w", err)
	}
	bridge, err := l.hub.LinkByName("bridge")
	if err != nil {
		return nil, fmt.Errorf("find the bridge: %w", err)
	}
	own, err := openNamespace()
	if err != nil {
		return nil, err
	}
	defer unix.Close(own)
	return l, plug(l.hub, bridge.Attrs().Index, own, hosts, hosts)
}

// Address returns a host's address.
func (l *LAN) Address(host int) netip.Addr {
	if l.ipv6 {
		return address6(host)
	}
	return address(host)
}

// Namespace returns the file descriptor of a host's network namespace.
func (l *LAN) Namespace(host int) int { return l.net.nodes[host] }

// SetCarrier plugs in or pulls a host's cable.
func (l *LAN) SetCarrier(host int, up bool) error {
	port, err := l.hub.LinkByName(fmt.Sprintf("node%d", host+1))
	if err != nil {
		return fmt.Errorf("find the bridge port of host %d: %w", host, err)
	}
	if up {
		return l.hub.LinkSetUp(port)
	}
	return l.hub.LinkSetDown(port)
}

// ResetAddresses removes the addresses that programs have added to a host, as a reboot would.
func (l *LAN) ResetAddresses(host int) error {
	links, err := netlink.NewHandleAt(ns.NsHandle(l.Namespace(host)), unix.NETLINK_ROUTE)
	if err != nil {
		return err
	}
	defer links.Close()
	link, err := links.LinkByName("eth0")
	if err != nil {
		return err
	}
	addrs, err := links.AddrList(link, netlink.FAMILY_ALL)
	for _, a := range addrs {
		if a.IP.Equal(l.Address(host).AsSlice()) || a.IP.IsLinkLocalUnicast() {
			continue
		}
		if err := links.AddrDel(link, &a); err != nil && !errors.Is(err, unix.EADDRNOTAVAIL) { // it may have expired
			return fmt.Errorf("remove %v from host %d: %w", a.IP, host, err)
		}
	}
	return err
}
