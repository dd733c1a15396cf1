package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/joining"
	"heartbeat/membership"
)

// defaultOpTimeout bounds an operation whose context has no deadline.
const defaultOpTimeout = 10 * time.Second

// timeoutOf returns how long the engine may take, for it knows no contexts.
func timeoutOf(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return max(time.Until(deadline), time.Millisecond)
	}
	return defaultOpTimeout
}

// Leave announces that this node leaves, so that the other members mark it left instead of failed. It waits until the
// message has been sent, until ctx's deadline or for 10 s if there is none. Afterward the node still responds to
// probes, but can only be closed. Leaving twice is not an error.
//
// Leave first passes sessions on to their replicas. If some reach none in time, the node leaves and returns
// ErrNotReplicated.
func (n *Node) Leave(ctx context.Context) error {
	n.leaving.Lock()
	defer n.leaving.Unlock()
	if n.detector.Left() {
		return nil
	}
	if err := n.detector.Begin(); err != nil {
		return err
	}
	defer n.detector.End()
	n.PrepareLeave()
	ctx, cancel := context.WithTimeout(ctx, timeoutOf(ctx))
	defer cancel()
	flushing, stop := context.WithTimeout(ctx, timeoutOf(ctx)/2) // the rest is for the announcement
	stranded := n.sessions().Leave(flushing, ErrLeft)
	n.joins.PassOnWait(flushing)
	stop()
	others := n.confidants()
	defer n.awaitOtherLeaves(ctx, n.View())
	if len(others) == 0 && n.awaitExchanges(ctx) {
		others = n.confidants()
	}
	gossiping, gossiped := context.WithCancel(ctx)
	n.detector.Fork(func() {
		for wait.For(gossiping, n.cfg.GossipInterval/2) {
			n.detector.TellLeavers()
		}
	})
	// Gossip needs a few rounds; when it takes longer nobody is there to hear.
	err := n.detector.Leave(min(timeoutOf(ctx), 15*n.cfg.GossipInterval))
	gossiped()
	if errors.Is(err, ErrClosed) {
		return err
	}
	n.detector.RepeatLeave()
	n.detector.TellLeavers()
	if n.confide(ctx, others) || len(n.detector.Others()) == 0 {
		return stranded
	}
	err = fmt.Errorf("the leave may not have reached the other members, which would then declare this node failed: %w", cmp.Or(err, errNobodyTold))
	return errors.Join(err, stranded)
}

// awaitOtherLeaves listens for a moment if the whole cluster may be stopping, so that the next run need not wait for
// members that were only a little slower.
func (n *Node) awaitOtherLeaves(ctx context.Context, before *membership.View) {
	ctx, cancel := context.WithDeadline(ctx, before.At().Add(min(joining.Linger, 15*n.cfg.GossipInterval)))
	defer cancel()
	for joining.LeavesAround(before, n.View()).Incomplete() && n.detector.Context().Err() == nil {
		if !wait.For(ctx, n.cfg.GossipInterval/4) {
			return
		}
	}
}

// joinGrace is how long Leave waits for exchanges of state, which a seed that is
// gone would hold up for much longer.
const joinGrace = time.Second

// awaitExchanges waits until no exchange of state is under way, and says whether
// there was one. A node that leaves while it joins may be a member to its seed
// already, though it knows nobody yet to whom it could say goodbye.
func (n *Node) awaitExchanges(ctx context.Context) bool {
	if !n.detector.Joining() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, joinGrace)
	defer cancel()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for n.detector.Joining() {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return true
		}
	}
	return true
}

var errNobodyTold = errors.New("no member accepted it over TCP")

// maxConfidants is how many members are told of a leave over a stream.
const maxConfidants = 2

// longHistory is the number of departed members whose records make a state exchange cost about 20 kB.
const longHistory = 500

// confide tells the confidants of this node's leave, and reports whether one has accepted it. Each responds with all
// its records, so with a long history the second is only a fallback.
func (n *Node) confide(ctx context.Context, confidants []string) bool {
	if len(confidants) > 1 && n.View().Count(membership.Left) >= longHistory {
		briefly, cancel := context.WithTimeout(ctx, min(n.cfg.ProbeTimeout, timeoutOf(ctx)/2))
		defer cancel()
		if n.joins.Confide(briefly, confidants[:1]) {
			return true
		}
	}
	return n.joins.Confide(ctx, confidants)
}

// confidants picks live members at random.
func (n *Node) confidants() []string {
	var addrs []string
	for m := range n.View().All() {
		if m.State == membership.Alive && !m.Local {
			addrs = append(addrs, m.Addr.String())
		}
	}
	return random.Some(addrs, maxConfidants)
}

// UpdateTags sets and removes tags of this node, gossips the change, and returns the resulting tags. If they exceed the
// size limit, nothing changes. If the change cannot be sent in time, it returns an error, but the tags have changed
// locally and other members learn them at the next state exchange.
func (n *Node) UpdateTags(ctx context.Context, set map[string]string, remove []string) (map[string]string, error) {
	n.turn.Lock()
	defer n.turn.Unlock()
	if err := n.detector.Begin(); err != nil {
		return nil, err
	}
	defer n.detector.End()
	tags := maps.Clone(n.tags.Load().tags)
	if tags == nil {
		tags = make(map[string]string)
	}
	for _, k := range remove {
		delete(tags, k)
	}
	maps.Copy(tags, set)
	encoded, err := n.encodeTags(tags, n.tags.Load().returning)
	if err != nil {
		return nil, fmt.Errorf("the tags are unchanged: %w", err)
	}
	n.tags.Store(encoded)
	defer n.detector.Drain() // so that the caller finds the tags in the view
	if err := n.detector.Announce(timeoutOf(ctx) / 2); err != nil {
		return maps.Clone(tags), fmt.Errorf("the tags are set here but other members may learn them late: %w", err)
	}
	return maps.Clone(tags), nil
}

// ForceLeave marks a failed member as left throughout the cluster, so that no node waits for it any longer. With prune,
// it removes a failed or left member from all views. It fails with ErrNoSuchMember, or with ErrNotFailed if the member
// is alive, suspect or on probation, or has already left and prune is not set.
func (n *Node) ForceLeave(ctx context.Context, name string, prune bool) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := n.detector.Begin(); err != nil {
		return err
	}
	defer n.detector.End()
	if n.joins.Restore(slices.DeleteFunc(n.joins.Absent(), func(r membership.Record) bool { return r.Name != name })) {
		defer n.joins.ShareRecords() // the others ignore an order about a member that they do not know
	}
	m, ok := n.View().Member(name)
	switch {
	case !ok:
		return fmt.Errorf("%w: %q", ErrNoSuchMember, name)
	case m.Probation:
		return fmt.Errorf("%w, and %q has come back and is on probation", ErrNotFailed, name)
	case m.State == membership.Failed, m.State == membership.Left && prune:
	case m.State == membership.Left:
		return fmt.Errorf("%w, and %q has left already", ErrNotFailed, name)
	default:
		return fmt.Errorf("%w, and %q is %s", ErrNotFailed, name, m.State)
	}
	// A record does not affect a member that memberlist still holds.
	if n.detector.PendingOrders() < maxGossipedOrders || n.detector.Holds(name) {
		return n.detector.ForceOut(m, prune)
	}
	n.detector.Tell(membership.ForcedOut{Subject: name, Incarnation: m.Incarnation, Prune: prune, By: n.cfg.Name})
	n.detector.Drain()
	n.sharing.WakeUp()
	return nil
}

// Close stops the node without notifying the other members, which declare it failed unless Leave was called first. It
// stops all goroutines, including memberlist's, and closes the sockets. Watchers can still read the remaining events.
// Closing twice is not an error.
func (n *Node) Close() error {
	var err error
	n.closed.Do(func() { err = n.shutdown() })
	return err
}

func (n *Node) shutdown() error {
	err := n.detector.Close()
	n.events.Close()
	n.logging.Wait()
	if err = errors.Join(err, n.closeSessionStore()); err != nil {
		return fmt.Errorf("closing the node: %w", err)
	}
	return nil
}
