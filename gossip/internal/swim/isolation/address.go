package isolation

import (
	"net/netip"
	"time"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/swim/peers"
)

// A node that tells a wrong address, or sits behind NAT or a firewall, reaches everybody and is reached by nobody: the others hold it failed, while all looks well
// to itself. What it can notice is that nobody pings it. Then it asks members to ping it at its own address, as SWIM asks them to ping others. They tell
// whether it answered them, so it does not take a partition or a quiet minute for a wrong address.

const (
	// quietRounds is for how many probe intervals nobody must have pinged this node. On average somebody does in each.
	quietRounds = 5
	// askedToPing is how many members are asked at a time, and pingRounds how often one after the other.
	askedToPing = 3
	pingRounds  = 3
)

// Reached says whether a ping has arrived within that time, and within the last probe interval.
func (c *Contact) Reached(within time.Duration) bool {
	return c.pinged.Load() != 0 && c.unpinged() < min(within, c.probeInterval)
}

// Unreached says whether the others cannot reach this node at its address. When they do not say, it is what it was before.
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

// askForPings asks some members to ping this node at its address. It says whether one got an answer, and whether one tried and got none.
func (c *Contact) askForPings() (reached, tried bool) {
	var addrs []netip.AddrPort
	for _, m := range random.Some(c.node.Others(), askedToPing) {
		addrs = append(addrs, m.Addr)
	}
	c.node.AskForPings(addrs, 3*c.probeTimeout, func(a peers.Answer) { // a member says no after one
		reached = reached || a.Who != peers.Nobody
		tried = tried || a.Who == peers.Nobody
	})
	return reached, tried
}
