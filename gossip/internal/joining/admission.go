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
	"heartbeat/gossip/internal/swim"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// ErrNotAdmitted means that the cluster responds, but does not accept this node as a member.
var ErrNotAdmitted = errors.New("the cluster does not admit this node")

// ErrNameConflict means that another node in the cluster already has this node's name.
var ErrNameConflict = errors.New("another node already uses this name")

// The first request for the member list may come before the peer has judged this node. The waits triple, and add up to
// 1.2 s. One more is for a peer that learns of this node by gossip.
const admissionTries, admissionWait = 6, 10 * time.Millisecond

// admissionPeers bounds the members that are asked besides a seed, when those before them do not respond.
const admissionPeers = 3

// Check returns an error if the cluster's member list lacks this node after a join. memberlist sends its list
// before it judges a newcomer, so an exchange succeeds in any case. A member that cannot be asked proves nothing, so
// only a list that has this node ends a refusal.
func (j *Joiner) Check(ctx context.Context, joined []string) error {
	seeds := random.Some(j.membersAt(joined), 1)
	longList := j.detector.View().Len() > fewTargets // it comes with the records of those that are gone
	if longList && len(seeds) > 0 && j.detector.ListedAt(ctx, seeds[0].Addr) {
		j.step(admitted, nil)
		return nil
	}
	for i, peer := range slices.Concat(seeds, random.Some(j.detector.Others(), admissionPeers)) {
		tries := admissionTries
		if i >= len(seeds) {
			tries++
		}
		for try, pause := 1, admissionWait; ; try, pause = try+1, 3*pause {
			listed, err := j.detector.List(peer.Addr, j.cfg.ProbeTimeout)
			if err != nil {
				break
			}
			if slices.ContainsFunc(listed, j.isSelf) {
				j.step(admitted, nil)
				return nil
			}
			if try == tries {
				refusal := j.explainRefusal(peer.Name, listed)
				before := j.step(rejected, refusal)
				if before != Refused {
					j.detector.Go(j.awaitAdmission)
				}
				return refusal
			}
			if !wait.For(ctx, pause) {
				return fmt.Errorf("gave up joining: %w", context.Cause(ctx))
			}
		}
	}
	return j.refusal()
}

func (j *Joiner) explainRefusal(peer string, listed []wire.Listed) error {
	if len(listed) >= j.cfg.MaxMembers {
		return fmt.Errorf("%w: it has %d members, and members.max is %d; raise that on all nodes",
			ErrNotAdmitted, len(listed), j.cfg.MaxMembers)
	}
	return fmt.Errorf("%w: %s lists %d members; there, either members.max is reached or network.allowed excludes %v",
		ErrNotAdmitted, peer, len(listed), j.detector.Address().Addr())
}

// awaitAdmission notices when there is room. Anti-entropy keeps offering this node to the members that it knows.
func (j *Joiner) awaitAdmission(ctx context.Context) {
	for j.refusal() != nil && wait.For(ctx, 5*j.cfg.ProbeInterval) {
		for _, peer := range random.Some(j.detector.Others(), 1) {
			if listed, _ := j.detector.List(peer.Addr, j.cfg.ProbeTimeout); slices.ContainsFunc(listed, j.isSelf) {
				j.step(admitted, nil)
				j.endConfirmation()
			}
		}
	}
}

var errStranger = errors.New("a node that was no member in the last run has this address now; not joining it")

var errMovedOn = errors.New("it had left, and has not returned to this node's cluster; not joining it")

// checkSaved returns an error unless a live member of the last run is at addr. A member that had left may have ended
// its membership, so it must also know of this node, or of a member that had stayed.
func (j *Joiner) checkSaved(addr netip.AddrPort, saved map[string]membership.State, connected func()) error {
	listed, err := j.detector.ListConnected(addr, j.cfg.StreamTimeout, connected)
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
		return known && state != membership.Left || name == j.cfg.Name
	}
	if slices.ContainsFunc(listed, func(m wire.Listed) bool { return stayed(m.Name) }) {
		return nil
	}
	state := j.detector.StateAt(addr, j.cfg.StreamTimeout)
	if slices.Contains(state.Sought, membership.StableHash(j.cfg.Name)) {
		return nil
	}
	for _, r := range state.Records {
		if stayed(r.Name) && r.Incarnation > 0 { // any other record is from a saved list, perhaps of before the leave
			return nil
		}
	}
	return errMovedOn
}

// NameConflict returns the error of a node whose name the owner has.
func (j *Joiner) NameConflict(owner netip.AddrPort) error {
	return fmt.Errorf("%w: %q is the node at %s; give this node (%s) another name",
		ErrNameConflict, j.cfg.Name, owner, j.detector.Address())
}

// checkName returns an error while the node must leave its name to the owner, which runs or may be restarting.
func (j *Joiner) checkName() error {
	if owner, ok := j.Owner(); ok && !j.detector.Left() { // a leave is confirmed by an exchange too
		return j.NameConflict(owner)
	}
	return nil
}

// confirmJoin finds out whether the cluster lists this node and reaches it.
func (j *Joiner) confirmJoin(ctx context.Context, joined []string) error {
	if err := j.Check(ctx, joined); err != nil {
		return err
	}
	for _, addr := range joined {
		j.detector.Met(netip.MustParseAddrPort(addr)) // resolveSeeds has formatted it
	}
	if j.cfg.Sockets == nil { // TestAddress reads the sockets' routes and counters
		return nil
	}
	swim.NoteFamilies(j.detector)
	if j.detector.AddressMayBeWrong() || !j.detector.Address().Addr().IsLoopback() { // a firewall may be in the way
		j.detector.TestAddress()
	}
	return nil
}

// isSelf reports whether an entry of another node's member list is this node.
func (j *Joiner) isSelf(m wire.Listed) bool { return m.Name == j.cfg.Name }

// membersAt returns the other live members that advertise one of the addresses.
func (j *Joiner) membersAt(addrs []string) []membership.Member {
	return slices.DeleteFunc(j.detector.Others(), func(m membership.Member) bool {
		return !slices.Contains(addrs, m.Addr.String())
	})
}
