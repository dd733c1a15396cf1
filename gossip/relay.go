package gossip

import (
	"context"

	"heartbeat/gossip/internal/base/pack"
	"heartbeat/gossip/internal/base/packet"
	"heartbeat/gossip/wire"
)

// Queries reach a member behind a cut link through the relays that the failure detector uses. Agents of 0.4.0 ignore
// the topic, so they neither forward nor receive such messages.

// relayedLetter is the body of a message with the topic wire.AboutRelay.
type relayedLetter struct {
	To     string `codec:"t"`
	Origin string `codec:"o"`
	Topic  uint8  `codec:"a"`
	Body   []byte `codec:"b"`
	Hops   uint8  `codec:"h,omitempty"` // relays so far
}

const (
	// maxRelayHops ends a loop among relays.
	maxRelayHops = 4
	// maxRelayStreams bounds the messages over the packet size that a node sends to or as a relay at a time.
	maxRelayStreams = 16
)

// UnicastViaRelay sends nothing unless a relay is known or search is set.
func (h componentHost) UnicastViaRelay(to string, topic uint8, body []byte, search bool) {
	for _, relay := range h.RelaysTo(to, search) {
		h.sendRelayed(relay, relayedLetter{To: to, Origin: h.Name(), Topic: topic, Body: body})
	}
}

func (h componentHost) sendRelayed(next string, l relayedLetter) {
	switch m, message := h.addressed(next, wire.AboutRelay, pack.Encode(l)); {
	case message == nil:
	case len(message) <= h.n.cfg.packetSize()-packet.MaxFrame:
		h.Send(m.Addr, wire.EncodeUsers([][]byte{message}))
	case h.n.relayStreams.Add(1) > maxRelayStreams:
		h.n.relayStreams.Add(-1)
	default:
		h.Go(func(context.Context) {
			defer h.n.relayStreams.Add(-1)
			h.stream(m, message)
		})
	}
}

// receiveRelayed delivers or forwards a message.
func (h componentHost) receiveRelayed(from string, body []byte) {
	var l relayedLetter
	if pack.Decode(body, &l) != nil || l.Topic == wire.AboutRelay || !h.Holds(l.Origin) {
		return
	}
	h.OfferRelay(l.Origin, from) // for the response
	if l.To == h.Name() {
		h.n.dispatch(&wire.Letter{About: l.Topic, From: l.Origin, Body: l.Body})
		return
	}
	if l.Hops >= maxRelayHops {
		return
	}
	next := l.To
	if m, _ := h.View().Member(l.To); m.Via != "" {
		next = m.Via
	}
	l.Hops++
	h.sendRelayed(next, l)
}
