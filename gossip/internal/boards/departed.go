package boards

import (
	"math/bits"
	"time"

	"heartbeat/gossip/internal/boards/board"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// departed schedules anti-entropy for the boards of failed and left members. The checksum on probes omits them, because
// each node forgets such a member at a different time. Their boards no longer change, so a node compares each with a
// random peer 1, 2, 4, 8... rounds after it has learned of the departure. A round is a probe interval.
type departed struct {
	rounds map[string]uint // since the departure, by member
	view   uint64          // the version that rounds reflects
	next   time.Time
}

// update starts over when a member returns, because it may come from the other side of a partition, with later boards.
func (d *departed) update(view *membership.View) {
	if view.Version() == d.view || len(d.rounds)+view.Count(membership.Failed)+view.Count(membership.Left) == 0 {
		return
	}
	rounds, returned := map[string]uint{}, false
	for m := range view.All() {
		if round, listed := d.rounds[m.Name]; m.State == membership.Failed || m.State == membership.Left {
			rounds[m.Name] = round
		} else if listed {
			returned = true
		}
	}
	if returned {
		for name := range rounds {
			rounds[name] = 0
		}
	}
	d.rounds, d.view = rounds, view.Version()
}

// due begins a round and returns the members to compare in it. Those beyond the limit stay due.
func (d *departed) due(limit int) (names []string) {
	for name, round := range d.rounds {
		if bits.OnesCount(round+1) == 1 {
			if len(names) == limit {
				continue
			}
			names = append(names, name)
		}
		d.rounds[name]++
	}
	return names
}

// maxCompared keeps a round's request within the smallest packet.
const maxCompared = 32

func (k *Replicator) compareDeparted(s *look, view *membership.View) {
	if s.now.Before(k.departed.next) {
		return
	}
	k.departed.next = s.now.Add(k.cfg.ProbeInterval)
	k.departed.update(view)
	names := k.departed.due(maxCompared)
	if len(names) == 0 {
		return
	}
	if peer, ok := k.randomPeer(); ok {
		k.requestListed(s, peer.Name, names)
	}
}

// requestListed asks a peer for those of the named members' boards that differ.
func (k *Replicator) requestListed(s *look, peer string, names []string) {
	request := &wire.AskBoards{From: k.cfg.Name, Want: wire.WantListed}
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, name := range names {
		request.Have = request.Have.Add(board.HashName(name), k.store.SumOf(name))
	}
	s.letters = append(s.letters, letter{peer, request})
}

// Forget drops a departed member's board that may be outdated. Anti-entropy fetches it again if any member has it.
func (k *Replicator) Forget(name string) {
	k.mu.Lock()
	dropped := k.store.Forget(name)
	if dropped {
		k.shown, k.posted = nil, true
	}
	k.mu.Unlock()
	if dropped {
		k.worker.WakeUp()
	}
}
