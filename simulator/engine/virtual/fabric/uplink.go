package fabric

import "time"

// The bytes that IPv4 and the protocol add to a payload. Linux sends TCP timestamps.
const (
	UDPOverhead = 20 + 8
	TCPOverhead = 20 + 32
)

// uplink connects a group of nodes to all others. It has one queue for each direction.
type uplink struct {
	link    Link
	out, in linkState
}

// ShareUplink puts nodes behind one uplink, which carries all traffic between them and other nodes. The rate is in bytes
// per second and direction, including IP, UDP and TCP headers. Beyond a queue of 64 KiB, packets and segments are lost.
// Node indexes have the same bounds as for Listen.
func (n *Network) ShareUplink(nodes []int, rate int64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	shared := &uplink{link: Link{Rate: rate}}
	for _, i := range nodes {
		n.node(i).uplink = shared
	}
}

// crossesUplink reports whether there is an uplink between two nodes.
func (n *Network) crossesUplink(from, to int) bool { return n.node(from).uplink != n.node(to).uplink }

// cross books size bytes on the uplinks between two nodes. It returns when they have passed the slower one, or false if
// a queue is full.
func (n *Network) cross(from, to int, now time.Duration, size int) (time.Duration, bool) {
	passed := now
	if !n.crossesUplink(from, to) {
		return passed, true
	}
	if u := n.node(from).uplink; u != nil {
		if u.link.full(&u.out, now) {
			return 0, false
		}
		passed = u.link.depart(&u.out, now, size)
	}
	if u := n.node(to).uplink; u != nil {
		if u.link.full(&u.in, now) {
			return 0, false
		}
		passed = max(passed, u.link.depart(&u.in, now, size))
	}
	return passed, true
}

// carry is Link.carry through the uplinks between two nodes.
func (n *Network) carry(from, to int, link Link, f fate) (time.Duration, bool) {
	delay, ok := link.carry(f)
	if !ok {
		return 0, false
	}
	now := n.now()
	passed, ok := n.cross(from, to, now, TCPOverhead)
	return passed - now + delay, ok
}
