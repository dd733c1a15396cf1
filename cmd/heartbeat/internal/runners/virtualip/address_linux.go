package virtualip

import (
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"net/netip"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// address is one virtual IP.
type address struct {
	Spec
	link      netlink.Link
	flags     int
	added     bool          // it may be on the interface
	announced time.Duration // the end of the lease at the last announcement
}

func findLink(name string) (netlink.Link, error) {
	link, err := netlink.LinkByName(name)
	if err != nil {
		return nil, fmt.Errorf("cannot find the interface %.40q: %w; `ip -brief address` lists them", name, err)
	}
	return link, nil
}

// Carrier reports whether an interface is up and has carrier. It reads IFF_LOWER_UP, because the kernel delays
// IFF_RUNNING by up to a second.
func Carrier(name string) (bool, error) {
	link, err := findLink(name)
	if err != nil {
		return false, err
	}
	return link.Attrs().RawFlags&(unix.IFF_LOWER_UP|unix.IFF_DORMANT) == unix.IFF_LOWER_UP, nil
}

// Check reports why the addresses cannot be virtual IPs of this host. It changes nothing.
func Check(specs []Spec) error {
	_, err := resolve(specs)
	return err
}

func resolve(specs []Spec) (addresses []*address, err error) {
	present, err := netlink.AddrList(nil, netlink.FAMILY_ALL)
	for try := 0; errors.Is(err, netlink.ErrDumpInterrupted) && try < 10; try++ {
		present, err = netlink.AddrList(nil, netlink.FAMILY_ALL)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot list this host's addresses: %w", err)
	}
	for _, spec := range specs {
		a := &address{Spec: spec}
		if a.link, err = findLink(spec.Interface); err != nil {
			return nil, err
		}
		ip := spec.Prefix.Addr()
		if ip.Is6() {
			// The lease rules out a duplicate, and looking for one takes a second. See route for the other flag.
			a.flags = unix.IFA_F_NODAD | unix.IFA_F_NOPREFIXROUTE
		}
		for _, p := range present {
			if p.PreferedLft == 0 && p.Flags&unix.IFA_F_PERMANENT == 0 && p.ValidLft <= int(maxLifetime.Seconds()) {
				continue // a virtual IP, perhaps of a killed predecessor
			}
			other, _ := netip.AddrFromSlice(p.IP)
			bits, _ := p.Mask.Size()
			if other = other.Unmap(); other == ip {
				return nil, fmt.Errorf("%s is this host's own address, static or from DHCP: choose an unused one, "+
					"or remove it from the host's configuration and its interface", ip)
			}
			if p.LinkIndex == a.link.Attrs().Index && bits < spec.Prefix.Bits() && netip.PrefixFrom(other, bits).Contains(ip) {
				a.flags |= unix.IFA_F_NOPREFIXROUTE // a more specific route would make it the source address
			}
		}
		addresses = append(addresses, a)
	}
	return addresses, nil
}

// protectSecondaries turns on promote_secondaries for the interface. Otherwise removing the first IPv4 address of a
// subnet also removes all later ones. This uses netlink because /proc/sys is read-only in containers.
func (a *address) protectSecondaries() error {
	if a.Prefix.Addr().Is6() {
		return nil
	}
	const promoteSecondaries = 20 // IPV4_DEVCONF_PROMOTE_SECONDARIES
	link := nl.NewIfInfomsg(unix.AF_UNSPEC)
	link.Index = int32(a.link.Attrs().Index)
	spec := nl.NewRtAttr(unix.IFLA_AF_SPEC, nil)
	spec.AddRtAttr(unix.AF_INET, nil).AddRtAttr(unix.IFLA_INET_CONF, nil).AddRtAttr(promoteSecondaries, nl.Uint32Attr(1))
	return explain("configure "+a.Interface, request(unix.RTM_SETLINK, 0, link, spec))
}

func (a *address) netlinkAddr() *netlink.Addr {
	ip := a.Prefix.Addr()
	return &netlink.Addr{IPNet: &net.IPNet{IP: ip.AsSlice(), Mask: net.CIDRMask(a.Prefix.Bits(), ip.BitLen())}, Flags: a.flags}
}

// set adds the address, or replaces its lifetime.
func (a *address) set(life time.Duration) error {
	addr := a.netlinkAddr()
	addr.ValidLft = int(life.Seconds())
	err := netlink.AddrReplace(a.link, addr)
	if err == nil {
		a.added = true
		err = a.route(unix.RTM_NEWROUTE, unix.NLM_F_CREATE|unix.NLM_F_REPLACE, life+lateness)
	}
	return explain(fmt.Sprintf("add %s to %s", a.Prefix, a.Interface), err)
}

func (a *address) remove() error {
	if !a.added {
		return nil
	}
	err := netlink.AddrDel(a.link, a.netlinkAddr())
	if err != nil && !errors.Is(err, unix.EADDRNOTAVAIL) && !errors.Is(err, unix.ENODEV) {
		return explain(fmt.Sprintf("remove %s from %s before it expires", a.Prefix, a.Interface), err)
	}
	a.added = false
	_ = a.route(unix.RTM_DELROUTE, 0, 0) // it expires anyway
	return nil
}

// route changes the on-link route of an IPv6 address. The kernel's automatic route is shared by all addresses of a
// prefix and would expire with this one, so each address gets its own, with a metric that ranks it last.
func (a *address) route(operation, flags int, life time.Duration) error {
	if a.Prefix.Addr().Is4() || a.Prefix.IsSingleIP() {
		return nil
	}
	route := nl.NewRtMsg()
	route.Family, route.Dst_len = unix.AF_INET6, uint8(a.Prefix.Bits())
	err := request(operation, flags, route,
		nl.NewRtAttr(unix.RTA_DST, a.Prefix.Masked().Addr().AsSlice()),
		nl.NewRtAttr(unix.RTA_OIF, nl.Uint32Attr(uint32(a.link.Attrs().Index))),
		nl.NewRtAttr(unix.RTA_PRIORITY, nl.Uint32Attr(1<<30|crc32.ChecksumIEEE(a.Prefix.Addr().AsSlice())>>2)),
		nl.NewRtAttr(unix.RTA_EXPIRES, nl.Uint32Attr(uint32(life.Seconds()))))
	if errors.Is(err, unix.ENETDOWN) {
		return nil // the next refresh adds it
	}
	return err
}

func request(operation, flags int, parts ...nl.NetlinkRequestData) error {
	req := nl.NewNetlinkRequest(operation, flags|unix.NLM_F_ACK)
	for _, part := range parts {
		req.AddData(part)
	}
	_, err := req.Execute(unix.NETLINK_ROUTE, 0)
	return err
}
