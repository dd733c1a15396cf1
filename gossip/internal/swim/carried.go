package swim

import (
	"context"
	"encoding/binary"
	"errors"
	"net/netip"
	"time"

	"heartbeat/gossip/internal/swim/probe"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// The pages of a roll travel in acks, which any other program at a failed member's address ignores. With
// Config.CarryInAcks, so do testimonies, and the question whether a member accepts a watch.
// That question replaces Identity.Watch, for which the owner's metadata has no room.

// A watch question is this byte and a sequence number. The answer is an ordinary ack with that number.
const (
	watchQuestion     = 'w'
	watchQuestionSize = 5
)

// Carried handles a message that arrived in an ack. The tap calls it, so it does not block.
func (d *Detector) Carried(from netip.AddrPort, message []byte) {
	if len(message) > 0 && message[0] == wire.CarriedRoll {
		d.Offer(membership.RollReceived{Page: message[1:]})
		return
	}
	if !d.cfg.CarryInAcks {
		return
	}
	if len(message) == watchQuestionSize && message[0] == watchQuestion {
		if _, ok := d.cfg.Transport.(probe.Watcher); ok && from.IsValid() {
			d.Send(from, wire.EncodeAck(binary.BigEndian.Uint32(message[1:])))
		}
		return
	}
	msg, _ := wire.Decode(message)
	if testimony, ok := msg.(*wire.Testimony); ok {
		d.hearTestimony(testimony)
	}
}

// watcher returns what holds the connection to the ring's successor, or nil, and which members may accept one.
func (d *Detector) watcher() (_ probe.Watcher, accepts func(name string) bool) {
	w, ok := d.cfg.Transport.(probe.Watcher)
	switch {
	case !ok || d.cfg.DisableTcpPings:
		return nil, nil
	case d.cfg.CarryInAcks:
		return askingWatcher{w, d}, func(string) bool { return true }
	}
	return w, d.table.AcceptsWatch
}

// askingWatcher asks before every connection, because plain memberlist would log an error for it, and a member may have
// restarted as one.
type askingWatcher struct {
	probe.Watcher
	d *Detector
}

var errNoWatch = errors.New("the member did not confirm that it accepts a watch")

func (w askingWatcher) Watch(ctx context.Context, addr netip.AddrPort, timeout time.Duration) error {
	first, answers := w.d.tap.Pings.BeginQuestions(1)
	question := binary.BigEndian.AppendUint32([]byte{watchQuestion}, wire.OwnPings|first)
	w.d.Send(addr, wire.EncodeCarried([][]byte{question}))
	var err error
	select {
	case <-answers:
	case <-time.After(w.d.cfg.ProbeTimeout):
		err = errNoWatch
	case <-ctx.Done():
		err = ctx.Err()
	}
	if w.d.tap.Pings.EndQuestions(first, 1); err != nil {
		return err
	}
	return w.Watcher.Watch(ctx, addr, timeout)
}
