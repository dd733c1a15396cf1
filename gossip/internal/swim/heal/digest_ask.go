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

// Said is what a member said of its own view last, as gossip.PeerDigest says.
type Said struct {
	Name   string
	At     time.Time
	Asked  bool
	Silent bool
	Told   bool
	Digest membership.Digest
}

// Bounds of asking: a node of a thousand members sends a few hundred pings, spread out.
const (
	maxAsked = 512 // members asked at a time; of more, a random sample
	askers   = 64  // pings under way: should nobody answer, with the WAN's timeout it still ends within a minute, when the API gives up
	maxAsks  = 4   // calls of Ask at a time; further ones wait
)

// note takes what a member said.
func (c *Comparer) note(name string, payload wire.Digest, told bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, known := c.said[name]; known || len(c.said) < c.cfg.MaxMembers {
		c.said[name] = Said{Name: name, At: time.Now(), Told: told, Digest: decoded(payload)}
	}
}

// Ask returns what the other members that the node holds, alive or suspect, say of their views, sorted by name, and the node's own digest
// of the same moment. It pings all of them, or maxAsked at random of more; what others said last stands with its time. It fails when ctx ends.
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
	asked := targets[:min(len(targets), maxAsked)]
	c.askAll(ctx, asked)
	if ctx.Err() != nil {
		return own, nil, context.Cause(ctx)
	}
	return c.own.Load().Digest, c.answers(targets, len(asked), began), nil
}

// askAll pings the members, some at a time, and returns when all have answered or had the time to.
func (c *Comparer) askAll(ctx context.Context, members []membership.Member) {
	lives := residents(members)
	var all sync.WaitGroup
	slots := make(chan struct{}, askers)
	for _, m := range members {
		if lives[m.Addr].Name != m.Name {
			continue
		}
		select {
		case slots <- struct{}{}:
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			break
		}
		all.Go(func() {
			defer func() { <-slots }()
			if _, answered := c.ask(m, c.cfg.ProbeTimeout); !answered && ctx.Err() == nil {
				c.ask(m, patience*c.cfg.ProbeTimeout)
			}
		})
	}
	all.Wait()
}

// patience is how many probe timeouts an answer may take at the second time; the first ping may have been lost.
const patience = 2

// residents returns who lives at each address. One that was started again under another name answers there, and not the one that it was before.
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

// ask pings the member once and returns the digest that it told, if it did.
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
	if !doubt {
		return
	}
	if peer, ok := c.anyBut(differing); ok {
		if told, _ := c.ask(peer, c.cfg.ProbeTimeout); told != nil { // else it is lost; the next probe may bring a digest
			c.judge(peer.Name, peer.Addr, *told)
		}
	}
}

// answers puts together what the members said, by name. The first of them were asked at began.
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
