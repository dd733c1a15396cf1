package election

import (
	"slices"
	"time"

	"heartbeat/gossip/internal/election/lead"
)

// ending is a lead that this node held recently. Its cause stays in the lead's entry until gossip has spread it.
type ending struct {
	name  string
	held  lead.Held
	at    time.Duration
	asked bool // a handover was requested
}

// Endings occupy entries that services need too, so they are few and brief.
const (
	endingLasts = 10 * time.Second
	maxEndings  = 16
)

func (k *Manager) ended(name string, held lead.Held, cause string, asked bool) {
	k.notice(name, &lead.Notice{Ended: &lead.Holding{Lead: name, Term: held.Term}, Cause: cause})
	k.endings = append(k.endings, ending{name, held, k.now(), asked})
}

// ending returns how this node last gave up the lead; the zero value if that was not recent.
func (k *Manager) ending(name string) ending {
	if i := slices.IndexFunc(k.endings, func(e ending) bool { return e.name == name }); i >= 0 {
		return k.endings[i]
	}
	return ending{}
}

func (k *Manager) tickEndings(now time.Duration) time.Duration {
	for len(k.endings) > 0 {
		if until := k.endings[0].at + endingLasts; now < until && len(k.endings) <= maxEndings {
			return until
		}
		k.notice(k.endings[0].name, nil)
	}
	return forever
}

// notice replaces the lead's entry in this node's gossiped state; nil removes it.
func (k *Manager) notice(name string, n *lead.Notice) {
	k.endings = slices.DeleteFunc(k.endings, func(e ending) bool { return e.name == name })
	var body []byte
	if n != nil {
		body = n.Encode()
	}
	if err := k.node.PostNotice("lead/"+name, body); err != nil && n != nil && n.Holding != nil {
		k.cfg.Logger.Warn().Err(err).Str("lead", name).Msg("cannot gossip a leader change; DNS and events will miss it")
	}
}
