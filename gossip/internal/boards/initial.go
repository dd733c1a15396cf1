package boards

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/boards/board"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// initialSync tracks a node's first request for all boards. One request is not enough: it can be lost, and a seed does
// not respond to a restarted node until it has seen that node come back.
type initialSync struct {
	joined, done atomic.Int64 // stamps of the latest join and of the first full response; 0 means never
	seed         atomic.Pointer[netip.AddrPort]
	heard        atomic.Bool  // a peer has gossiped state, so a response will come
	differs      atomic.Int64 // stamp since when the sums of peers differ; 0 if they do not
	partial      atomic.Bool  // a partial response has arrived
	retrying     atomic.Bool
}

const (
	// responseParts is how long the rest of a response may take if it needs several messages.
	responseParts = 200 * time.Millisecond
	// partialTimeout is how long a node hopes for more than a partial response. All members may have restarted at once.
	partialTimeout = 1500 * time.Millisecond
	// statelessTimeout ends the wait while there is no sign of any state. A member without boards does not respond.
	statelessTimeout = 5 * time.Second
	// syncTimeout ends the wait unless state is known to be missing.
	syncTimeout = 30 * time.Second
	// The pause before a retry starts at firstRetry and doubles. The first retries go to the seed, because another
	// member may have just joined too.
	firstRetry           = 250 * time.Millisecond
	retries, seedRetries = 4, 2
)

// marker identifies the response to a request for all boards. No member has this name, so every release echoes it in
// wire.Boards.Lacks.
var marker = board.HashName("")

// partialMarker is added to that response by a member that is still waiting for its own.
var partialMarker = board.HashName("\x00")

// Joining records that the node is about to learn of members, and will know them before their boards.
func (k *Replicator) Joining() { k.initial.joined.Store(stamp(time.Now())) }

// AskForAll requests all boards from the member that this node has joined through.
func (k *Replicator) AskForAll(seed netip.AddrPort) {
	if !k.node.Understands(seed) {
		return
	}
	k.initial.seed.Store(&seed)
	k.Met()
	k.requestAll(k.memberAt(seed))
}

// AskAgain repeats a finished initial sync with a member that its responder did not know.
func (k *Replicator) AskAgain(member netip.AddrPort) {
	if k.node.Understands(member) && k.initial.done.Swap(0) != 0 {
		k.initial.differs.Store(0)
		k.AskForAll(member)
	}
}

// Met records that the node has met its cluster, whichever side made contact, and sees to it that all boards arrive.
func (k *Replicator) Met() {
	k.Joining()
	k.retryInitial()
}

// Incomplete reports whether this node has just joined and may lack boards that the others have.
func (k *Replicator) Incomplete() bool {
	switch joined, done := k.initial.joined.Load(), k.initial.done.Load(); {
	case joined == 0:
		return false
	case done != 0:
		return since(done) < responseParts
	case k.initial.heard.Load():
		return since(joined) < syncTimeout || k.Missing()
	default:
		return since(joined) < statelessTimeout
	}
}

// retryInitial has its own goroutine, because the worker does not run until there is state.
func (k *Replicator) retryInitial() {
	if k.initial.done.Load() != 0 || k.initial.retrying.Swap(true) {
		return
	}
	k.node.Go(func(ctx context.Context) {
		defer k.initial.retrying.Store(false)
		for try := 0; try < retries && wait.For(ctx, firstRetry<<try) && k.initial.done.Load() == 0; try++ {
			if seed := k.initial.seed.Load(); seed != nil && try < seedRetries && k.node.Understands(*seed) {
				k.requestAll(k.memberAt(*seed))
			} else if peer, ok := k.randomPeer(); ok {
				if k.initial.heard.Load() { // so the peer has boards, and silence is no response
					k.node.Overdue(peer.Name)
				}
				k.requestAll(peer)
			}
		}
		k.retryOnEveryPath(ctx)
	})
}

// retryOnEveryPath asks the seed again while probes are lost. Without UDP, the first requests did not arrive, and the
// later ones went to members that may not know this node yet.
func (k *Replicator) retryOnEveryPath(ctx context.Context) {
	pending := func() bool { return k.initial.done.Load() == 0 }
	for try := 0; try < retries && pending() && wait.For(ctx, k.cfg.ProbeInterval); try++ {
		if seed := k.initial.seed.Load(); seed != nil && pending() && k.node.MissesProbes() {
			peer := k.memberAt(*seed)
			k.node.Overdue(peer.Name)
			k.requestAll(peer)
		}
	}
}

func (k *Replicator) requestAll(peer membership.Member) {
	request := k.question(wire.WantAll)
	if k.worker.Running() { // the marker would start the peer's worker in a cluster without state
		request.Have = request.Have.Add(marker, 0)
	}
	k.node.SendMessage(peer, request, nil)
}

// memberAt returns a member without a name for a seed that advertises another address.
func (k *Replicator) memberAt(addr netip.AddrPort) membership.Member {
	for _, m := range k.node.Others() {
		if m.Addr == addr {
			return m
		}
	}
	return membership.Member{Addr: addr}
}

// noteResponse ends the initial sync. A board whose owner is not known yet was dropped and must be requested again, but
// not for long: the responder may be about to forget that member.
func (k *Replicator) noteResponse(s *look, response *wire.Boards) {
	dropped := slices.ContainsFunc(response.Boards, func(b wire.Board) bool {
		_, known := s.known[b.Owner]
		return !known
	})
	if dropped && since(k.initial.joined.Load()) < statelessTimeout {
		return
	}
	if !slices.Contains(response.Lacks, marker) {
		return
	}
	if slices.Contains(response.Lacks, partialMarker) && k.expectsMore(s.view) {
		return
	}
	done := s.now
	if !k.Incomplete() { // the wait has timed out, so the node already serves, and must not stop for the other parts
		done = done.Add(-responseParts)
	}
	k.initial.done.CompareAndSwap(0, stamp(done))
}

// syncing reports whether this node's own responses are partial.
func (k *Replicator) syncing() bool { return k.initial.done.Load() == 0 && k.Incomplete() }

// expectsMore reports whether the request must be repeated after a partial response, and directs it to a member whose
// board is missing. It needs k.mu.
func (k *Replicator) expectsMore(view *membership.View) bool {
	waited := since(k.initial.joined.Load())
	again := k.initial.partial.Swap(true) // the first response comes late if the seed has just restarted too
	if again && waited >= partialTimeout || waited >= statelessTimeout {
		return false
	}
	var missing []netip.AddrPort
	absent := false
	for m := range view.All() {
		switch {
		case m.Local || k.store.SumOf(m.Name) != 0:
		case m.State == membership.Alive:
			missing = append(missing, m.Addr)
		default:
			absent = true
		}
	}
	if len(missing) > 0 {
		k.initial.seed.Store(&missing[rand.N(len(missing))])
	}
	return len(missing) > 0 || absent || waited < firstRetry // the view may still be growing
}

func (k *Replicator) randomPeer() (membership.Member, bool) {
	peers := slices.DeleteFunc(k.node.Others(), func(m membership.Member) bool { return !k.node.Understands(m.Addr) })
	if len(peers) == 0 {
		return membership.Member{}, false
	}
	return peers[rand.N(len(peers))], true
}
