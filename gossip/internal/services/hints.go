package services

import (
	"encoding/binary"
	"time"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/wire"
)

// A hint is the hash of a target that a watcher has found down. It spreads as a rumor: each node passes it on once, to
// a few members. A node therefore sends at most hintFanout packets per second, however many targets go down.
const (
	maxHints   = 100 // in one message, so that it fits a packet
	hintFanout = 12  // a rumor then misses one node in e^12
	// hintMemory is how long a node ignores further copies. It must outlast a rumor, or a wrong one would circulate.
	hintMemory = time.Minute
)

// queueHintLocked adds the target to the next message, if that has room.
func (a *asks) queueHintLocked(t *tries) {
	if len(a.hints) < 8*maxHints {
		a.hints = binary.BigEndian.AppendUint64(a.hints, t.hash)
		t.hinted = time.Now()
	}
}

// takeHints returns the message for other members, at most once a second; nil if there is none.
func (a *asks) takeHints(now time.Time) (hints []byte) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.hints) > 0 && now.Sub(a.hinted) >= askEvery {
		hints, a.hints, a.hinted = a.hints, nil, now
	}
	return hints
}

// hint takes another member's hints. They can only hasten probes that this node would make anyway.
func (a *asks) hint(hints []byte, members int) {
	down := make(map[uint64]bool)
	for hints = hints[:min(len(hints), 8*maxHints)]; len(hints) >= 8; hints = hints[8:] {
		down[binary.BigEndian.Uint64(hints)] = true
	}
	senderReachedAll := members <= hintFanout+1
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, t := range a.of {
		if !down[t.hash] {
			continue
		}
		t.urgent = t.urgent || !t.answer.Down()
		if !senderReachedAll && time.Since(t.hinted) >= hintMemory {
			a.queueHintLocked(t)
		}
	}
}

// sendHints sends the queued hints to random members.
func (k *Catalog) sendHints(now time.Time) {
	hints := k.asks.takeHints(now)
	if hints == nil {
		return
	}
	for _, name := range random.Some(k.peers(), hintFanout) {
		k.node.Send(name, wire.AboutServices, hints)
	}
}

// peers returns the other agents that are alive.
func (k *Catalog) peers() []string {
	k.mu.Lock()
	members := k.residents
	k.mu.Unlock()
	var peers []string
	for _, m := range members.ring {
		if !m.local && k.node.Understands(members.byName[m.name].Addr) {
			peers = append(peers, m.name)
		}
	}
	return peers
}
