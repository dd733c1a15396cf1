package election

import (
	"slices"
	"time"

	"heartbeat/gossip/internal/election/lead"
)

// recovering is how long a voter must run after a failure to count as ready. One whose disk is full opens again and
// again, and fails at its next write.
const recovering = 5 * time.Second

// VoterReady reports whether this node can vote or is known not to be a voter, and otherwise a reason that anyone may
// read. It asks no other node, so it needs no quorum. A node that knows no voters may be one that has lost its state.
func (k *Manager) VoterReady() (ready bool, reason string) {
	alone := k.cfg.MetNobody != nil && k.cfg.MetNobody()
	k.mu.Lock()
	defer k.mu.Unlock()
	k.readBoards()
	now, b, voters := k.now(), &k.bench, k.voters.Current
	failedRecently := b.retryAt != 0 && now < b.retryAt+recovering
	switch {
	case voters != nil && !slices.ContainsFunc(voters.Members, func(m lead.Member) bool { return m.Name == k.cfg.Name }):
	case b.trouble != nil, failedRecently, b.stalled(now):
		return false, "this node's voter cannot use its Raft state; see heartbeat status"
	case voters == nil:
		return false, "no voters are known; in a new cluster, bootstrap them with heartbeat lead voters"
	case k.lostState():
		return false, "this node's voter lost its Raft state; heartbeat leads shows how to add it again"
	case b.voter == nil || b.voter.Owner() == "":
		return false, "this node's voter has not received the Raft state yet"
	case alone && len(voters.Members) > 1: // it may have the wrong key, and a rollout must not stop the next voter
		return false, "this node's voter has met no member since its start"
	}
	return true, ""
}

func (b *bench) stalled(now time.Duration) bool {
	return b.saver.done != nil && now-b.saver.began > stalledDisk
}
