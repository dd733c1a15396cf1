package gossip

import (
	"context"
	"net"
	"net/netip"
	"time"

	"github.com/rs/zerolog"

	"heartbeat/gossip/internal/base/packet"
	"heartbeat/gossip/internal/boards"
	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/swim"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// componentHost implements component.Host, and the transport of the gossiped state that Host offers.
type componentHost struct {
	*swim.Detector
	n *Node
}

func (h componentHost) Name() string            { return h.n.cfg.Name }
func (h componentHost) Logger() zerolog.Logger  { return h.n.cfg.Logger }
func (h componentHost) About() []byte           { return h.n.about() }
func (h componentHost) Slots() *boards.Snapshot { return h.n.boards.Snapshot() }

func (h componentHost) Incomplete() bool {
	return h.n.boards.Incomplete() || h.n.awaitsCluster() || h.StartsInDoubt()
}

func (h componentHost) Post(key string, kind uint8, body []byte) error {
	if body == nil {
		return h.n.Clear(key)
	}
	return h.n.Post(key, SlotKind(kind), body)
}

func (h componentHost) PostSummary(summary []byte) {
	h.n.summary.Store(&summary)
	h.n.boards.Describe()
}

func (h componentHost) Emit(e component.Event) {
	h.Sequence(func(*membership.Core) { h.n.appendOptIn(e) })
}

// Unicast uses a packet if the message fits into one, and otherwise a stream.
func (h componentHost) Unicast(to string, topic uint8, body []byte) {
	switch m, message := h.addressed(to, topic, body); {
	case message == nil:
	case len(message) <= h.n.cfg.packetSize()-packet.MaxFrame:
		h.Send(m.Addr, wire.EncodeUsers([][]byte{message}))
	default:
		h.Go(func(context.Context) { h.stream(m, message) })
	}
}

func (h componentHost) UnicastTCP(to string, topic uint8, body []byte) {
	if m, message := h.addressed(to, topic, body); message != nil {
		h.stream(m, message)
	}
}

// addressed returns a nil message if it cannot be sent to that member.
func (h componentHost) addressed(to string, topic uint8, body []byte) (membership.Member, []byte) {
	m, known := h.View().Member(to)
	if !known || m.State == membership.Left || h.Plain(m.Addr) {
		return m, nil
	}
	message, err := wire.Encode(&wire.Letter{About: topic, From: h.n.cfg.Name, Body: body})
	if err != nil {
		h.n.cfg.Logger.Debug().Err(err).Str("member", to).Msg("a message was not sent")
		return m, nil
	}
	return m, message
}

func (h componentHost) stream(m membership.Member, message []byte) {
	if err := h.SendOnStream(m, message); err != nil {
		h.n.cfg.Logger.Debug().Err(err).Str("member", m.Name).Msg("a message was not sent; it is sent again when it is needed")
	}
}

// Connect uses the node's transport if that is a caller's, which may be on another network than this host.
func (h componentHost) Connect(ctx context.Context, addr netip.AddrPort, timeout time.Duration) error {
	var conn net.Conn
	var err error
	if h.n.sockets == nil {
		conn, err = h.n.cfg.Transport.DialTimeout(addr.String(), timeout)
	} else {
		conn, err = (&net.Dialer{Timeout: timeout}).DialContext(ctx, "tcp", addr.String())
	}
	if err == nil {
		_ = conn.Close()
	}
	return err
}
