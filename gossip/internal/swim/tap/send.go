package tap

import (
	"cmp"
	"io"
	"net"
	"net/netip"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Send sends a memberlist message in its own packet, bypassing memberlist and the tap. It reports whether it could; the
// packet may still be lost.
func (t *Tap) Send(to netip.AddrPort, message []byte) bool {
	target := membership.Target{Addr: to}
	if t.named != nil {
		target.Name = cmp.Or(pinged(message), t.cfg.PeerTable.NameAt(to))
	}
	return t.SendTo(target, message)
}

// pinged returns the name in a ping, whose target memberlist may no longer list, or "" for another message.
func pinged(message []byte) string {
	var ping struct{ Node string }
	if wire.Kind(message[0]) == wire.Ping {
		_ = codec.NewDecoderBytes(message[1:], &msgpack).Decode(&ping) // this node has encoded it
	}
	return ping.Node
}

var msgpack codec.MsgpackHandle

// Named returns the transport if it is a program's own and may route by name, and otherwise nil.
func (t *Tap) Named() memberlist.NodeAwareTransport { return t.named }

// SendTo is Send for a caller that knows the recipient's name.
func (t *Tap) SendTo(to membership.Target, message []byte) bool {
	if t.cfg.ReplyAddress {
		message = wire.WithReplyAddress(message, t.cfg.Name, t.node.Address())
	}
	buf, err := wire.Wrap(message, t.cfg.Cluster, t.sendKey())
	if err != nil { // a name may be too long for a packet: the next exchange of state tells it, too
		return false
	}
	t.Sent.Add(message, len(buf))
	if t.echoes != nil && wire.Kind(message[0]) == wire.Ack && to.Addr == t.node.Address() {
		select {
		case t.echoes <- buf:
		default:
		}
		return true
	}
	return t.write(func() (time.Time, error) {
		if t.named != nil {
			return t.named.WriteToAddress(buf, memberlist.Address{Addr: to.Addr.String(), Name: to.Name})
		}
		return t.inner.WriteTo(buf, to.Addr.String())
	})
}

// SendAsEngine is like Send, but the tap reads and filters the packet as it does memberlist's own.
func (t *Tap) SendAsEngine(to membership.Target, message []byte) bool {
	buf, err := wire.Wrap(message, t.cfg.Cluster, t.sendKey())
	return err == nil && t.carry(to, buf)
}

func (t *Tap) carry(to membership.Target, packet []byte) bool {
	addr := memberlist.Address{Addr: to.Addr.String(), Name: to.Name}
	return t.write(func() (time.Time, error) {
		filtered, _ := t.outboundTo(addr, packet)
		return t.carrier.write(filtered, addr)
	})
}

// maxSending bounds the writes that a transport may block at once. Further packets are dropped.
const maxSending = 1024

// write calls send, in the background if it may block: a dead host must not delay the packets to others.
func (t *Tap) write(send func() (time.Time, error)) bool {
	if !t.cfg.SendMayBlock {
		_, err := send()
		_, lost := err.(*net.OpError) // a peer is judged only by its silence
		return err == nil || lost
	}
	if t.sending.Add(1) > maxSending {
		t.sending.Add(-1)
		return false
	}
	go func() {
		defer t.sending.Add(-1)
		_, _ = send() // as good as a lost packet
	}()
	return true
}

// TellEngine injects a message into this node's memberlist as if it had arrived.
func (t *Tap) TellEngine(message []byte) {
	buf, err := wire.Wrap(message, t.cfg.Cluster, t.engineKey())
	if err != nil {
		return // counts as a lost packet; its cause will recur
	}
	t.Inject(&memberlist.Packet{Buf: buf, From: inProcess{}, Timestamp: time.Now()})
}

// inProcess is the source of injected messages. It has the form of a net.Pipe's address, which memberlist exempts from
// CIDRsAllowed.
type inProcess struct{}

func (inProcess) Network() string { return "pipe" }
func (inProcess) String() string  { return "pipe" }

// FinishProbes ends memberlist's outstanding probes by injecting their acks. memberlist's shutdown neither cancels nor
// awaits them, and a probe may run for ProbeInterval*AwarenessMax.
func (t *Tap) FinishProbes(longest time.Duration) {
	for _, seqNo := range t.Pings.Open(longest) {
		t.TellEngine(wire.EncodeAck(seqNo))
	}
}

// RelayedPayload is the payload of an ack from Complete, which measures no round trip.
const RelayedPayload = "\xffrelayed"

// Complete ends one of memberlist's pings, whose target has answered a relay.
func (t *Tap) Complete(seqNo uint32) {
	if t.Pings.Acked(seqNo) {
		t.TellEngine(wire.EncodeAckWith(seqNo, RelayedPayload))
	}
}

// WrapStream frames a memberlist message as the start of a stream.
func (t *Tap) WrapStream(message []byte) ([]byte, error) {
	return wire.WrapStream(message, t.cfg.Cluster, t.sendKey())
}

// ReadPingReply returns an error unless the stream has an ack that this node can read.
func (t *Tap) ReadPingReply(stream io.Reader) error {
	var keys [][]byte
	if t.cfg.Keys != nil {
		keys = t.cfg.Keys()
	}
	return wire.ReadPingReply(stream, t.cfg.Cluster, keys)
}

// sendKey is what packets to others are encrypted with; nil for plain text.
func (t *Tap) sendKey() []byte {
	if t.cfg.SendPlain {
		return nil
	}
	return t.primaryKey()
}

// engineKey is what messages to this node's own memberlist are encrypted with; nil for plain text.
func (t *Tap) engineKey() []byte {
	if t.cfg.AcceptPlain {
		return nil
	}
	return t.primaryKey()
}

// primaryKey returns nil without encryption. A keyring may be empty until its first key is added.
func (t *Tap) primaryKey() []byte {
	if t.cfg.Keys != nil {
		if keys := t.cfg.Keys(); len(keys) > 0 {
			return keys[0]
		}
	}
	return nil
}
