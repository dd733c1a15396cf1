package gossip

import (
	"net/netip"
	"time"
)

// JoinHistory is what a node's joins have shown, and a restart must not erase.
type JoinHistory struct {
	// NewSince is when the node started without a memory of its cluster. It is zero once the node is no longer new.
	NewSince time.Time `json:"new_since,omitzero"`
	// SeedsAnswered says that each seed of a new node has led to a member.
	SeedsAnswered bool `json:"seeds_answered,omitempty"`
	// NameOwner is the host that had this node's name first, and OwnerSeen about when it last answered.
	NameOwner netip.AddrPort `json:"name_owner,omitzero"`
	OwnerSeen time.Time      `json:"owner_seen,omitzero"`
}

// JoinHistory returns the value to save for ExpectJoinHistory.
func (n *Node) JoinHistory() (h JoinHistory) {
	if since, isNew := n.newSince(); isNew {
		h.NewSince, h.SeedsAnswered = since.UTC(), len(n.unexplainedSeeds()) == 0
	}
	if owner, seen := n.joining.LastOwner(); owner.IsValid() {
		h.NameOwner, h.OwnerSeen = owner, seen.UTC().Truncate(n.cfg.ForgetFailed/64) // so that it rarely needs saving
	}
	return h
}

// ExpectJoinHistory gives the node the JoinHistory of its last run, before it joins. Without it, a restart makes new
// nodes that have met only each other rotate their key alone, and makes a refused clone keep a member's name.
func (n *Node) ExpectJoinHistory(h JoinHistory) {
	n.lastJoins.Store(&h)
	if h.NameOwner.IsValid() {
		n.joining.RestoreOwner(h.NameOwner, h.OwnerSeen)
	}
}
