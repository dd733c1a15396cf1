package heal

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Anti-entropy repairs what gossip has lost. Each ack carries a digest of the sender's view, and a node exchanges state
// with a member whose digest stays different. digest_policy.go decides when, without I/O.

// DigestNode is what is done by way of the node whose view it is. Once that is being closed none of it begins, and what is under way ends soon.
type DigestNode interface {
	// Others are the members that are up, alive or suspect, but for the node itself.
	Others() []membership.Member
	// Ask pings whoever has the addresses, by packets that carry nothing else, and tells who answers within that time.
	Ask(addrs []netip.AddrPort, within time.Duration, tell func(peers.Answer))
	// Exchange exchanges state with whoever has the address. The view has what it brought in when it returns.
	Exchange(addr netip.AddrPort) error
	// Go runs f in a goroutine that Close awaits, with a context that ends when Close begins. It does not when the node has left or is being closed.
	Go(f func(context.Context)) bool
}

// DigestConfig is what a Comparer goes by.
type DigestConfig struct {
	GossipInterval time.Duration
	ProbeInterval  time.Duration
	ProbeTimeout   time.Duration
	SyncInterval   time.Duration // after which state is exchanged without a reason; 0 for never
	MaxMembers     int
}

// times derives the times of the policy. Gossip reaches everybody within 10 rounds in a cluster of
// 1000 (t99.99 of Serf, which gossips as this engine does: 1.84 s for 100 and 2.15 s for 1000 nodes at 200 ms).
func (c DigestConfig) times() times {
	return times{
		quiet:    10 * c.GossipInterval,
		second:   c.ProbeInterval / 4,
		spacing:  c.ProbeInterval,
		horizon:  10 * c.GossipInterval / 4,
		patience: 10 * c.ProbeInterval,
		net:      c.SyncInterval,
		blind:    15 * c.ProbeInterval,
	}
}

// Comparer tells the digest of a node's view and compares it with those of others. Its methods are safe for concurrent use, and on a nil one, that of a
// node without digests, those that take something do nothing.
type Comparer struct {
	node DigestNode
	cfg  DigestConfig
	own  atomic.Pointer[ownDigest]
	asks chan struct{} // bounds the calls of Ask

	mu     sync.Mutex      // nothing is called under it
	policy *policy         // guarded by mu, but for its cfg
	counts Counts          // guarded by mu
	said   map[string]Said // guarded by mu: what members said last, by name; no more than cfg.MaxMembers

	exchange atomic.Pointer[meter] // the exchange under way
}

// ownDigest is a digest of this node as it is told to others. It never changes.
type ownDigest struct {
	membership.Digest
	since   time.Time // when it came to be
	payload []byte
}

// Counts count what came of comparing, as gossip.DigestCounts says.
type Counts struct {
	Comparisons uint64
	Mismatches  uint64
	Syncs       uint64
	SyncsFailed uint64
	SyncBytes   uint64
	LastDiffer  time.Time
	LastAgree   time.Time
}

// NewComparer returns the comparer of a node that started then and has an empty view.
func NewComparer(node DigestNode, cfg DigestConfig, started time.Time) *Comparer {
	c := &Comparer{
		node: node, cfg: cfg, asks: make(chan struct{}, maxAsks), said: make(map[string]Said),
		policy: newPolicy(cfg.times(), started, rand.Float64),
	}
	// Nodes that start together must not fall back to the net together.
	c.policy.exchanged = started.Add(-rand.N(max(cfg.SyncInterval/2, 1)))
	c.Publish(membership.Digest{}, started)
	return c
}

// Publish makes the digest the one that others are told.
func (c *Comparer) Publish(own membership.Digest, now time.Time) {
	if last := c.own.Load(); last != nil && last.Digest == own {
		return
	}
	held := uint32(min(own.Held, wire.MaxHeld))
	c.own.Store(&ownDigest{Digest: own, since: now, payload: wire.Digest{Sum: own.Sum, Held: held}.Encode()})
}

// Payload is what an answer to a ping tells of this node's digest; it must not be changed.
func (c *Comparer) Payload() []byte {
	if c == nil {
		return nil
	}
	return c.own.Load().payload
}

// Compare takes what a member's answer to a ping tells.
func (c *Comparer) Compare(name string, addr netip.AddrPort, payload []byte) {
	theirs, told := wire.DecodeDigest(payload)
	c.Hear(name, addr, theirs, told)
}

// Hear is Compare for a digest that was read already, if the answer told one.
func (c *Comparer) Hear(name string, addr netip.AddrPort, theirs wire.Digest, told bool) {
	if c == nil {
		return
	}
	c.note(name, theirs, told)
	if told {
		c.judge(name, addr, decoded(theirs))
	}
}

func decoded(d wire.Digest) membership.Digest {
	return membership.Digest{Sum: d.Sum, Held: int(d.Held)}
}

// judge compares a peer's digest with this node's and does what the policy makes of it.
func (c *Comparer) judge(name string, addr netip.AddrPort, peer membership.Digest) {
	now, own := time.Now(), c.own.Load()
	c.mu.Lock()
	c.counts.Comparisons++
	if peer == own.Digest {
		c.counts.LastAgree = now
	} else {
		c.counts.Mismatches++
		c.counts.LastDiffer = now
	}
	begin := c.policy.compare(now, own.Digest, own.since, name, peer)
	ask := !begin && c.policy.ask(now, own.since, name, peer)
	c.mu.Unlock()
	switch {
	case begin:
		c.begin(name, addr, peer.Sum)
	case ask:
		c.node.Go(c.askAnother)
	}
}

// begin starts an exchange that the policy has granted. If it cannot, the policy stays as it is, for none will begin again.
func (c *Comparer) begin(name string, addr netip.AddrPort, theirs uint64) {
	c.node.Go(func(context.Context) {
		before := c.own.Load().Digest
		m := &meter{addr: addr.String()}
		c.exchange.Store(m)
		err := c.node.Exchange(addr)
		c.exchange.Store(nil)
		after := c.own.Load().Digest
		c.mu.Lock()
		defer c.mu.Unlock()
		c.counts.Syncs++
		c.counts.SyncBytes += m.bytes.Load()
		if err != nil {
			c.counts.SyncsFailed++ // no more than a metric: the next comparison brings another chance
		}
		c.policy.done(time.Now(), name, theirs, before, after, err != nil)
	})
}

// Exchanged notes a full exchange of state, whoever began it.
func (c *Comparer) Exchanged() {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.policy.exchange(time.Now())
}

// Forget forgets what a member said that is gone.
func (c *Comparer) Forget(name string) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.said, name)
}

// Run begins the exchanges that need no comparison, until ctx ends.
func (c *Comparer) Run(ctx context.Context) {
	every := 2 * c.cfg.ProbeInterval
	for rest := time.Duration(0); wait.For(ctx, max(rest, every/2)+rand.N(every)); {
		held := c.own.Load().Held
		c.mu.Lock()
		due := c.policy.due(time.Now(), held)
		rest = c.policy.rest(time.Now())
		c.mu.Unlock()
		if due {
			c.syncWithAny()
		}
	}
}

// syncWithAny begins an exchange with a random live member.
func (c *Comparer) syncWithAny() {
	peer, ok := c.anyBut("")
	if !ok {
		own := c.own.Load().Digest
		c.mu.Lock()
		c.policy.done(time.Now(), "", 0, own, own, true)
		c.mu.Unlock()
		return
	}
	c.begin(peer.Name, peer.Addr, 0)
}

// anyBut returns a random live member, not the one of that name unless there is no other.
func (c *Comparer) anyBut(name string) (peer membership.Member, ok bool) {
	seen := 0
	for _, m := range c.node.Others() {
		if m.State != membership.Alive {
			continue
		}
		switch {
		case !ok || peer.Name == name:
			peer, ok, seen = m, true, 1
		case m.Name != name:
			if seen++; rand.IntN(seen) == 0 {
				peer = m
			}
		}
	}
	return peer, ok
}

// Own returns this node's digest; false for a node without.
func (c *Comparer) Own() (own membership.Digest, ok bool) {
	if c == nil {
		return membership.Digest{}, false
	}
	return c.own.Load().Digest, true
}

// Counts returns what came of comparing.
func (c *Comparer) Counts() Counts {
	if c == nil {
		return Counts{}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.counts
}
