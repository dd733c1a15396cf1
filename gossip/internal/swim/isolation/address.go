package isolation

import (
	"net/netip"
	"time"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/swim/peers"
)

// A node with a wrong advertised address, or behind NAT or a firewall, can reach the others but cannot be reached. They
// declare it failed, while its own view looks healthy. Its only symptom is that it gets no pings. It then asks members
// to ping it at its advertised address, with SWIM's indirect probe. Their acks or nacks distinguish a wrong address
// from a partition or a quiet period.

const (
	// quietRounds is how many probe intervals without a ping trigger the test. On average a node gets one per interval.
	quietRounds = 5
	// askedToPing is how many members are asked at a time, and pingRounds how many times.
	askedToPing = 3
	pingRounds  = 3
)

// Reached says whether a ping has arrived within that time, and within the last probe interval.
func (c *Contact) Reached(within time.Duration) bool {
	return c.pinged.Load() != 0 && c.unpinged() < min(within, c.probeInterval)
}

// Unreached reports whether other members cannot reach this node at its address. If they do not respond, it returns
// before.
func (c *Contact) Unreached(before bool) bool {
	if c.unpinged() < quietRounds*c.probeInterval || len(c.node.Others()) == 0 {
		return false
	}
	began := time.Now()
	for range pingRounds {
		reached, tried := c.askForPings()
		switch {
		case reached, c.unpinged() < time.Since(began): // a ping may be read too late for its sender
			return false
		case !tried:
			return before
		}
	}
	return true
}

// askForPings asks some members to ping this node at its address. It reports whether any got an ack, and whether any
// tried and got none.
func (c *Contact) askForPings() (reached, tried bool) {
	var addrs []netip.AddrPort
	for _, m := range random.Some(c.node.Others(), askedToPing) {
		addrs = append(addrs, m.Addr)
	}
	// a member sends its nack after one probe timeout
	c.node.AskForPings(addrs, 3*c.probeTimeout, func(a peers.Answer) {
		reached = reached || a.Who != peers.Nobody
		tried = tried || a.Who == peers.Nobody
	})
	return reached, tried
}
