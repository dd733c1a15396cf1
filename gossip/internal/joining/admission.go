package joining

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
	"heartbeat/membership"
)

// ErrNotAdmitted means that the cluster responds, but does not accept this node as a member.
var ErrNotAdmitted = errors.New("the cluster does not admit this node")

// The first request for the member list may come before the peer has judged this node. The waits triple, and add up to
// 1.2 s. One more is for a peer that learns of this node by gossip.
const admissionTries, admissionWait = 6, 10 * time.Millisecond

// admissionPeers bounds the members that are asked besides a seed, when those before them do not respond.
const admissionPeers = 3

// Check returns an error if the cluster's member list lacks this node after a join. memberlist sends its list
// before it judges a newcomer, so an exchange succeeds in any case. A member that cannot be asked proves nothing, so
// only a list that has this node ends a refusal.
func (a *Attempts) Check(ctx context.Context, joined []string) error {
	seeds := random.Some(a.MembersAt(joined), 1)
	for i, peer := range slices.Concat(seeds, random.Some(a.detector.Others(), admissionPeers)) {
		tries := admissionTries
		if i >= len(seeds) {
			tries++
		}
		for try, pause := 1, admissionWait; ; try, pause = try+1, 3*pause {
			listed, err := a.detector.List(peer.Addr, a.cfg.ProbeTimeout)
			if err != nil {
				break
			}
			if slices.ContainsFunc(listed, a.IsSelf) {
				a.refusal.Store(nil)
				return nil
			}
			if try == tries {
				refusal := a.explainRefusal(peer.Name, listed)
				if a.refusal.Swap(&refusal) == nil {
					a.detector.Go(a.awaitAdmission)
				}
				return refusal
			}
			if !wait.For(ctx, pause) {
				return fmt.Errorf("gave up joining: %w", context.Cause(ctx))
			}
		}
	}
	return a.Refusal()
}

func (a *Attempts) explainRefusal(peer string, listed []wire.Listed) error {
	if len(listed) >= a.cfg.MaxMembers {
		return fmt.Errorf("%w: it has %d members, and members.max is %d; raise that on all nodes",
			ErrNotAdmitted, len(listed), a.cfg.MaxMembers)
	}
	return fmt.Errorf("%w: %s lists %d members; there, either members.max is reached or network.allowed excludes %v",
		ErrNotAdmitted, peer, len(listed), a.detector.Address().Addr())
}

// awaitAdmission notices when there is room. Anti-entropy keeps offering this node to the members that it knows.
func (a *Attempts) awaitAdmission(ctx context.Context) {
	for a.refusal.Load() != nil && wait.For(ctx, 5*a.cfg.ProbeInterval) {
		for _, peer := range random.Some(a.detector.Others(), 1) {
			if listed, _ := a.detector.List(peer.Addr, a.cfg.ProbeTimeout); slices.ContainsFunc(listed, a.IsSelf) {
				a.refusal.Store(nil)
			}
		}
	}
}

var errStranger = errors.New("a node that was no member in the last run has this address now; not joining it")

var errMovedOn = errors.New("it had left, and has not returned to this node's cluster; not joining it")

// CheckSaved returns an error unless a live member of the last run is at addr. A member that had left may have ended
// its membership, so it must also know of this node, or of a member that had stayed.
func (a *Attempts) CheckSaved(addr netip.AddrPort, saved map[string]membership.State) error {
	listed, err := a.detector.List(addr, a.cfg.StreamTimeout)
	if err != nil {
		return err
	}
	isSaved := func(m wire.Listed) bool {
		_, known := saved[m.Name]
		return known && m.Live && m.Addr == addr
	}
	if !slices.ContainsFunc(listed, isSaved) {
		return errStranger
	}
	stayed := func(name string) bool {
		state, known := saved[name]
		return known && state != membership.Left || name == a.cfg.Name
	}
	if slices.ContainsFunc(listed, func(m wire.Listed) bool { return stayed(m.Name) }) {
		return nil
	}
	state := a.detector.StateAt(addr, a.cfg.StreamTimeout)
	if slices.Contains(state.Sought, membership.StableHash(a.cfg.Name)) {
		return nil
	}
	for _, r := range state.Records {
		if stayed(r.Name) && r.Incarnation > 0 { // any other record is from a saved list, perhaps of before the leave
			return nil
		}
	}
	return errMovedOn
}
