package gossip

import (
	"context"

	"heartbeat/gossip/internal/base/packet"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// hearLetter takes what a member has to tell this node alone. It is called by the engine, and waits for nothing long.
func (n *Node) hearLetter(l *wire.Letter) {
	switch l.About {
	case wire.AboutLeads:
		n.leading.Hear(l.From, l.Body)
	case wire.AboutSessions:
		n.sessions.Hear(l.From, l.Body)
	}
}

// sendLetter tells something to one member: in a packet if it fits into one, else on a stream. It may be lost.
func (n *Node) sendLetter(to string, about uint8, body []byte) {
	v := verbs{n}
	m, known := v.View().Member(to)
	if !known || m.State == membership.Left || v.Plain(m.Addr) {
		return
	}
	message, err := wire.Encode(&wire.Letter{About: about, From: n.cfg.Name, Body: body})
	if err != nil {
		n.log.Debug().Err(err).Str("member", to).Msg("a letter was not sent")
		return
	}
	if len(message) <= n.cfg.packetSize()-packet.MaxFrame {
		v.Send(m.Addr, wire.EncodeUsers([][]byte{message}))
		return
	}
	v.Go(func(context.Context) {
		if err := v.SendOnStream(m, message); err != nil {
			n.log.Debug().Err(err).Str("member", to).Msg("a letter was not sent; it is sent again when it is needed")
		}
	})
}
