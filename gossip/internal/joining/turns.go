package joining

import (
	"context"
	"errors"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"heartbeat/gossip/internal/base/wait"
)

// An exchange with a saved member costs both ends three member lists, and adds nothing once that member is listed. When
// all agents restart on busy hosts, answers are slow, and each node would begin dozens of exchanges that slow them
// further. So the saved members of a large cluster take turns. A host that is silent costs little, and passes its turn
// on quickly. One that has accepted the connection keeps it. But so does the host of a paused agent, and several of
// those would keep the node from a running member. So the members that answer a ping while they wait take turns of
// their own.

const (
	// fewTargets are all tried at once.
	fewTargets = 8
	// dialsPerTimeout silent hosts are dialed in a probe timeout, so that an attempt reaches all within two of those.
	dialsPerTimeout = maxSavedTried / 2
	// turnProbes is for how many probe intervals a connection keeps the turn, because its process may be stalled.
	turnProbes = 3
)

var errListed = errors.New("another exchange has brought this member")

// savedAttempt is shared by the exchanges of one attempt to join.
type savedAttempt struct {
	untested, responsive *turns
	joined               atomic.Bool // an exchange has succeeded
}

// turns lets exchanges begin one after the other.
type turns struct {
	queue   chan struct{} // full while an exchange waits for the holders
	holders atomic.Int32
}

func newTurns() *turns { return &turns{queue: make(chan struct{}, 1)} }

// hold keeps further exchanges waiting until release is called, at most for that long.
func (t *turns) hold(limit time.Duration) (release func()) {
	t.holders.Add(1)
	release = sync.OnceFunc(func() { t.holders.Add(-1) })
	time.AfterFunc(limit, release)
	return release
}

// take is hold once no other exchange holds a turn. It returns nil if ctx ends first.
func (t *turns) take(ctx context.Context, limit time.Duration) (release func()) {
	select {
	case t.queue <- struct{}{}:
	case <-ctx.Done():
		return nil
	}
	defer func() { <-t.queue }()
	for t.holders.Load() > 0 {
		if !wait.For(ctx, limit/2) {
			return nil
		}
	}
	return t.hold(limit)
}

// awaitTurn is take, and also returns the turns that the member has taken part in.
func (j *Joiner) awaitTurn(ctx context.Context, a *savedAttempt, addr netip.AddrPort) (_ *turns, release func()) {
	t, limit := a.untested, j.cfg.ProbeTimeout/dialsPerTimeout
	briefly, cancel := context.WithTimeout(ctx, j.cfg.ProbeTimeout)
	defer cancel()
	if release = t.take(briefly, limit); release != nil || ctx.Err() != nil {
		return t, release
	}
	if !a.joined.Load() && len(j.detector.AgentsAt(ctx, []netip.AddrPort{addr})) > 0 {
		t = a.responsive
	}
	return t, t.take(ctx, limit)
}

// joinInTurn is joinSaved for one of many saved members.
func (j *Joiner) joinInTurn(ctx context.Context, a *savedAttempt, addr netip.AddrPort, s search) error {
	t, endDial := j.awaitTurn(ctx, a, addr)
	if endDial == nil {
		return errListed
	}
	endExchange := func() {}
	defer func() {
		endDial()
		endExchange()
	}()
	j.detector.Drain() // for the members that the previous exchange has brought
	if a.joined.Load() && len(j.membersAt([]string{addr.String()})) > 0 {
		return errListed
	}
	err := j.joinSaved(ctx, addr, s, func() { endExchange = t.hold(turnProbes * j.cfg.ProbeInterval) })
	a.joined.CompareAndSwap(false, err == nil)
	return err
}
