package channel

import (
	"cmp"

	"heartbeat/gossip/internal/base/pack"
	"heartbeat/gossip/wire"
)

// relayed is the body of a letter with the topic wire.AboutRelay. The relays are those of the failure detector.
type relayed struct {
	To     string `codec:"t"`
	Origin string `codec:"o"`
	Topic  uint8  `codec:"a"`
	Body   []byte `codec:"b"`
	Hops   uint8  `codec:"h,omitempty"` // relays so far
}

// maxRelayHops ends a loop among relays.
const maxRelayHops = 4

// sendRelayed takes no detour to a relay that is only a guess: where only TCP passes, every search would cost several
// connections.
func (c *Channel) sendRelayed(next string, l relayed, guessed bool) {
	if m, known := c.node.View().Member(next); known {
		letter := &wire.Letter{About: wire.AboutRelay, From: c.cfg.Name, Body: pack.Encode(l)}
		c.sendLetter(m, letter, !guessed && c.needsTCP(m))
	}
}

// receiveRelayed delivers or forwards a message.
func (c *Channel) receiveRelayed(from string, body []byte) {
	var l relayed
	if pack.Decode(body, &l) != nil || l.Topic == wire.AboutRelay || !c.node.Holds(l.Origin) {
		return
	}
	c.node.OfferRelay(l.Origin, from) // for the response
	switch {
	case l.To == c.cfg.Name:
		c.receive(&wire.Letter{About: l.Topic, From: l.Origin, Body: l.Body}, len(body))
	case l.Hops < maxRelayHops:
		to, _ := c.node.View().Member(l.To)
		l.Hops++
		c.sendRelayed(cmp.Or(to.Via, l.To), l, false)
	}
}
