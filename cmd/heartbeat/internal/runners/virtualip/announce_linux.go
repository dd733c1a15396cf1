package virtualip

import (
	"encoding/binary"
	"errors"
	"net"

	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"
)

// announce tells all neighbours that the address is at this machine now, so that they forget where it was.
func (a *address) announce() error {
	hardware := a.link.Attrs().HardwareAddr
	if len(hardware) != 6 || hardware.String() == "00:00:00:00:00:00" {
		return nil // no Ethernet, so nobody keeps such a list
	}
	if a.Prefix.Addr().Is4() {
		return a.announceARP(hardware)
	}
	return a.announceNeighbour(hardware)
}

// announceARP sends an announcement (RFC 5227, section 3): a request about the address, from it.
func (a *address) announceARP(hardware net.HardwareAddr) (err error) {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, unix.Close(fd)) }()
	ip := a.Prefix.Addr().AsSlice()
	packet := []byte{0, 1, 8, 0, 6, 4, 0, 1} // Ethernet, IPv4, their lengths, request
	packet = append(append(packet, hardware...), ip...)
	packet = append(append(packet, make([]byte, 6)...), ip...)
	to := unix.SockaddrLinklayer{Protocol: networkOrder(unix.ETH_P_ARP), Ifindex: a.link.Attrs().Index, Halen: 6, Addr: [8]byte{255, 255, 255, 255, 255, 255}}
	return unix.Sendto(fd, packet, 0, &to)
}

// announceNeighbour sends an unsolicited neighbour advertisement (RFC 4861, section 7.2.6) to all nodes. The kernel fills in the checksum.
func (a *address) announceNeighbour(hardware net.HardwareAddr) (err error) {
	socket, err := net.ListenPacket("ip6:ipv6-icmp", a.Prefix.Addr().WithZone(a.Interface).String())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, socket.Close()) }()
	c := ipv6.NewPacketConn(socket)
	if err := errors.Join(c.SetMulticastHopLimit(255), c.SetMulticastInterface(&net.Interface{Index: a.link.Attrs().Index})); err != nil {
		return err
	}
	packet := []byte{136, 0, 0, 0, 0x20, 0, 0, 0} // an advertisement that overrides what is known
	packet = append(packet, a.Prefix.Addr().AsSlice()...)
	packet = append(append(packet, 2, 1), hardware...) // the option with the sender's own address
	_, err = c.WriteTo(packet, nil, &net.IPAddr{IP: net.IPv6linklocalallnodes, Zone: a.Interface})
	return err
}

func networkOrder(n uint16) uint16 {
	return binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, n))
}
