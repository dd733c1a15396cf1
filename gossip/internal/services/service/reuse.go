package service

import (
	"net/netip"
	"time"

	"heartbeat/membership"
)

// Resident is a member at its current address.
type Resident struct {
	Name    string
	Addr    netip.AddrPort
	State   membership.State
	Local   bool
	Arrived time.Time // when this node first saw it at that IP address
	Up      time.Time // when it last joined or came back there
}

// overlap is how long a member may be dead before it is suspected. A member that arrived at its IP address within that
// time may be its successor rather than a second node on the same host.
const overlap = 30 * time.Second

// endpoint is where an instance listens.
type endpoint struct {
	addr netip.AddrPort
	udp  bool
}

func (i *Instance) endpoint() endpoint {
	return endpoint{netip.AddrPortFrom(i.Address().Unmap(), i.Port), i.UDP}
}

// claims returns the instances of live members by endpoint.
func (l *List) claims() map[endpoint]*Instance {
	claims := make(map[endpoint]*Instance)
	for _, name := range l.Names {
		instances := l.Of(name)
		for n := range instances {
			if i := &instances[n]; i.Member.State == membership.Alive && i.Port != 0 && i.Host == "" {
				claims[i.endpoint()] = i
			}
		}
	}
	return claims
}

// successor returns the live member that has taken over the instance's address, or "".
func (i *Instance) successor(f *Facts, claims func() map[endpoint]*Instance) string {
	m, ip := i.Member, i.Address().Unmap()
	if m.Local {
		return ""
	}
	var up time.Time
	for _, r := range f.Residents[ip] {
		if r.Name == m.Name {
			up = r.Up
		}
	}
	for _, r := range f.Residents[ip] {
		switch {
		case r.Name == m.Name:
		case r.Addr == m.Addr: // two members cannot share a gossip port, so there is no need to wait for a verdict
			if gone(m) || r.Local || r.State == membership.Alive && r.Up.After(up) {
				return r.Name
			}
		case m.State != membership.Alive && i.precedes(r, ip):
			return r.Name
		case !i.lost.IsZero() && !i.abandoned && f.Answer(Target{Probe: Probe{i.endpoint().addr, m.Addr}}) == Accepts:
			// The port was closed and is open again, on a host where another member runs.
			return r.Name
		}
	}
	if m.State != membership.Alive {
		if other := claims()[i.endpoint()]; other != nil && other.Name != i.Name {
			return other.Member.Name
		}
	}
	return ""
}

// precedes reports whether r, which has another gossip port, was never seen running beside the instance's member.
func (i *Instance) precedes(r Resident, ip netip.Addr) bool {
	switch {
	case ip == netip.AddrFrom4([4]byte{127, 0, 0, 1}), ip == netip.IPv6Loopback(): // shared by all local nodes
		return false
	case ip.IsLoopback():
		return r.Arrived.After(i.doubted)
	}
	return r.Arrived.After(i.doubted.Add(-overlap)) && r.Arrived.After(i.Member.FirstSeen.Add(time.Second))
}
