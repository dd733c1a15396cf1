package gossip

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/wire"
)

// ErrNotAdmitted means that the cluster responds, but does not accept this node as a member.
var ErrNotAdmitted = errors.New("the cluster does not admit this node")

// The first look at the member list may come before the peer has judged this node. The waits triple, and add up to
// 1.2 s. One more is for a peer that learns of this node by gossip.
const admissionTries, admissionWait = 6, 10 * time.Millisecond

// admissionPeers bounds the members that are asked besides a seed, when those before them do not respond.
const admissionPeers = 3

// checkAdmission returns an error if the cluster's member list lacks this node after a join. memberlist sends its list
// before it judges a newcomer, so an exchange succeeds in any case. A member that cannot be asked proves nothing, so
// only a list that has this node ends a refusal.
func (n *Node) checkAdmission(ctx context.Context, joined []string) error {
	seeds := random.Some(n.membersAt(joined), 1)
	for i, peer := range slices.Concat(seeds, random.Some(n.detector.Others(), admissionPeers)) {
		tries := admissionTries
		if i >= len(seeds) {
			tries++
		}
		for try, pause := 1, admissionWait; ; try, pause = try+1, 3*pause {
			listed, err := n.detector.List(peer.Addr, n.cfg.ProbeTimeout)
			if err != nil {
				break
			}
			if slices.ContainsFunc(listed, n.isListedSelf) {
				n.refusal.Store(nil)
				return nil
			}
			if try == tries {
				refusal := n.explainRefusal(peer.Name, listed)
				if n.refusal.Swap(&refusal) == nil {
					n.detector.Go(n.awaitAdmission)
				}
				return refusal
			}
			if !wait.For(ctx, pause) {
				return fmt.Errorf("gave up joining: %w", context.Cause(ctx))
			}
		}
	}
	if earlier := n.refusal.Load(); earlier != nil {
		return *earlier
	}
	return nil
}

func (n *Node) explainRefusal(peer string, listed []wire.Listed) error {
	if len(listed) >= n.cfg.MaxMembers {
		return fmt.Errorf("%w: it has %d members, and members.max is %d; raise that on all nodes",
			ErrNotAdmitted, len(listed), n.cfg.MaxMembers)
	}
	return fmt.Errorf("%w: %s lists %d members; there, either members.max is reached or network.allowed excludes %v",
		ErrNotAdmitted, peer, len(listed), n.detector.Address().Addr())
}

// awaitAdmission notices when there is room. Anti-entropy keeps offering this node to the members that it knows.
func (n *Node) awaitAdmission(ctx context.Context) {
	for n.refusal.Load() != nil && wait.For(ctx, 5*n.cfg.ProbeInterval) {
		for _, peer := range random.Some(n.detector.Others(), 1) {
			if listed, _ := n.detector.List(peer.Addr, n.cfg.ProbeTimeout); slices.ContainsFunc(listed, n.isListedSelf) {
				n.refusal.Store(nil)
			}
		}
	}
}

var errStranger = errors.New("a node that was no member in the last run has this address now; not joining it")

// checkSaved returns an error unless a live member of the last run is at addr.
func (n *Node) checkSaved(addr netip.AddrPort, names map[string]bool) error {
	listed, err := n.detector.List(addr, n.cfg.StreamTimeout)
	if err == nil && !slices.ContainsFunc(listed, func(m wire.Listed) bool { return m.Live && m.Addr == addr && names[m.Name] }) {
		return errStranger
	}
	return err
}
