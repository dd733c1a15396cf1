package tap

import (
	"sync"

	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// memberlist can sustain an overload by itself: a late ack costs nine more packets and a connection, and then an
// accusation and a refutation that every node gossips, which makes more acks late. So a congested node ends
// memberlist's probe when it turns to relays, and continues with a patient one (rule 15).

// takeover tracks memberlist's own probe. Only its request to a relay tells it from the pings that it sends for others.
type takeover struct {
	mu     sync.Mutex
	pings  map[uint32]sentPing // guarded by mu; the latest during congestion, by sequence number modulo keptPings
	latest sentPing            // guarded by mu; the last probe that turned to relays
	taken  bool                // guarded by mu; of latest
}

const keptPings = 32

type sentPing struct {
	seqNo  uint32
	member membership.Target
}

func (t *Tap) notePing(seqNo uint32, member membership.Target) {
	if !t.cfg.Verdicts || !t.cfg.Scheduler.Congested() {
		return
	}
	k := &t.takeover
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.pings == nil {
		k.pings = make(map[uint32]sentPing)
	}
	k.pings[seqNo%keptPings] = sentPing{seqNo, member}
}

// takesOver is called for each of memberlist's requests to a relay, and reports whether to leave it out.
func (t *Tap) takesOver(seqNo uint32) bool {
	k := &t.takeover
	k.mu.Lock()
	ping, first := k.pings[seqNo%keptPings], k.latest.seqNo != seqNo
	if first {
		k.latest, k.taken = sentPing{seqNo, ping.member}, ping.seqNo == seqNo
	}
	taken := k.taken
	k.mu.Unlock()
	if first && taken {
		t.node.TakeOver(ping.member)
		t.Complete(seqNo)
	}
	return taken
}

// TookOver reports whether memberlist's current probe of the member has been ended, so that it needs no TCP ping.
func (t *Tap) TookOver(member string) bool {
	k := &t.takeover
	k.mu.Lock()
	defer k.mu.Unlock()
	taken := k.taken && k.latest.member.Name == member
	k.taken = false
	return taken
}

// withoutRelayRequest returns the gossip in a packet, or nil if there is none.
func (t *Tap) withoutRelayRequest(packet []byte) []byte {
	rest, _, _ := t.peeker.Cut(packet, t.sendKey(), func(s wire.Seen) bool { return s.Kind != wire.IndirectPing })
	return rest
}
