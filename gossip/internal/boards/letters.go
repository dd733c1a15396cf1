package boards

import (
	"time"

	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// letter is a message to one member.
type letter struct {
	to      string
	message wire.Message
}

// letterUnit is how many bytes count as one packet more: 256 kB a second in all.
const letterUnit = 8 << 10

// sendLetters drops the letters that exceed the budget. Anti-entropy repairs that later.
func (k *Replicator) sendLetters(view *membership.View, letters []letter) {
	for _, l := range letters {
		m, known := view.Member(l.to)
		if !known || m.Local || !k.node.Understands(m.Addr) {
			continue
		}
		message, err := wire.Encode(l.message)
		if err != nil {
			k.cfg.Logger.Debug().Err(err).Str("member", l.to).Msg("gossiped state was not sent")
			continue
		}
		if k.sent.Take(1+len(message)/letterUnit, time.Now()) { // anybody can ask in the name of others
			k.node.SendMessage(m, l.message, nil)
		}
	}
}
