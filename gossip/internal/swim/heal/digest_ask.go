package heal

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Said is a member's last reported digest: see gossip.PeerDigest.
type Said struct {
	Name   string
	At     time.Time
	Asked  bool
	Silent bool
	Told   bool
	Digest membership.Digest
}

// Limits of Ask. In a cluster of a thousand, a node sends a few hundred pings, paced.
const (
	maxAsked = 512 // members per call; a random sample if there are more
	askers   = 64  // concurrent pings: with WAN timeouts and no answers, Ask still ends within the API's minute
	maxAsks  = 4   // calls of Ask at a time; further ones wait

	askFor = 45 * time.Second // after which no further member is pinged
)

// note records a member's digest.
func (c *Comparer) note(name string, payload wire.Digest, told bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, known := c.said[name]; known || len(c.said) < c.cfg.MaxMembers {
		c.said[name] = Said{Name: name, At: time.Now(), Told: told, Digest: decoded(payload)}
	}
}

// Ask returns this node's digest and those of the other alive or suspect members, sorted by name. It pings all of them,
// or a random maxAsked; for the rest it returns the last known digest and its time. It fails if ctx ends.
func (c *Comparer) Ask(ctx context.Context) (own membership.Digest, said []Said, err error) {
	select {
	case c.asks <- struct{}{}:
		defer func() { <-c.asks }()
	case <-ctx.Done():
		return own, nil, context.Cause(ctx)
	}
	targets := c.node.Others()
	rand.Shuffle(len(targets), func(i, j int) { targets[i], targets[j] = targets[j], targets[i] })
	began := time.Now()
	asked := c.askAll(ctx, targets[:min(len(targets), maxAsked)])
	if ctx.Err() != nil {
		return own, nil, context.Cause(ctx)
	}
	return c.own.Load().Digest, c.answers(targets, asked, began), nil
}

// askAll pings the members, some at a time, and returns when all have answered or had the time to. It returns
// how many of them the scheduler had room for.
func (c *Comparer) askAll(ctx context.Context, members []membership.Member) (asked int) {
	queued, cancel := context.WithTimeout(ctx, askFor)
	defer cancel()
	lives := residents(members)
	var all sync.WaitGroup
	slots := make(chan struct{}, askers)
	for _, m := range members {
		if lives[m.Addr].Name != m.Name {
			asked++
			continue
		}
		select {
		case slots <- struct{}{}:
		case <-queued.Done(): // ctx is done an instant earlier, when the check below would pass without a slot
		}
		if queued.Err() != nil || !c.node.PaceRequested(queued, 1) {
			break
		}
		asked++
		all.Go(func() {
			defer func() { <-slots }()
			if _, answered := c.ask(m, c.cfg.ProbeTimeout); !answered && c.node.PaceRequested(ctx, 1) {
				c.ask(m, patience*c.cfg.ProbeTimeout)
			}
		})
	}
	all.Wait()
	return asked
}

// patience is the timeout of the second ping, in probe timeouts. The first ping may have been lost.
const patience = 2

// residents returns the current member at each address. After a restart under a new name, the new member answers there,
// and its ack must not count for the old one.
func residents(members []membership.Member) map[netip.AddrPort]membership.Member {
	lives := make(map[netip.AddrPort]membership.Member, len(members))
	for _, m := range members {
		was, taken := lives[m.Addr]
		if !taken || was.State == membership.Suspect || m.State == membership.Alive && m.Since.After(was.Since) {
			lives[m.Addr] = m
		}
	}
	return lives
}

// ask pings the member once, and returns its digest if the ack had one.
func (c *Comparer) ask(m membership.Member, within time.Duration) (told *membership.Digest, answered bool) {
	c.node.Ask([]netip.AddrPort{m.Addr}, within, func(answer peers.Answer) {
		answered = true
		c.note(m.Name, answer.Digest, answer.Who == peers.Agent)
		if answer.Who == peers.Agent {
			digest := decoded(answer.Digest)
			told = &digest
		}
	})
	return told, answered
}

// askAnother asks another peer for its digest, after a while, if the policy still wants that.
func (c *Comparer) askAnother(ctx context.Context) {
	if !wait.For(ctx, c.policy.cfg.second) {
		return
	}
	own := c.own.Load().Digest
	c.mu.Lock()
	differing, doubt := c.policy.inDoubt(time.Now(), own)
	c.mu.Unlock()
	if !doubt || c.cfg.MayAsk != nil && !c.cfg.MayAsk() {
		return
	}
	if peer, ok := c.anyBut(differing); ok {
		if told, _ := c.ask(peer, c.cfg.ProbeTimeout); told != nil { // otherwise wait for a later probe's digest
			c.judge(peer.Name, peer.Addr, *told)
		}
	}
}

// answers returns the members' last digests, sorted by name. The first asked of them were pinged at began.
func (c *Comparer) answers(members []membership.Member, asked int, began time.Time) []Said {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make([]Said, len(members))
	for i, m := range members {
		s := c.said[m.Name]
		s.Name, s.Asked = m.Name, i < asked
		s.Silent = s.Asked && s.At.Before(began)
		all[i] = s
	}
	slices.SortFunc(all, func(a, b Said) int { return strings.Compare(a.Name, b.Name) })
	return all
}
