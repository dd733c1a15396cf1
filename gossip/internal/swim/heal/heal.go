// Package heal brings a cluster together again that was split, or whose members came back where nobody looks for them: it tries failed members and
// seeds again at a rate of the cluster as a whole, and tells members that they are held failed. Whom to try and when is in plan.go, without I/O;
// what speaks for trying at once in signs.go; whoever else is met at an address in strangers.go and merged.go.
package heal

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/membership"
)

// Node is what healing does by way of its node. Once the node is being closed none of it begins, and what is under way ends soon.
type Node interface {
	// View says who is up, and Held how many members the engine holds, this node included.
	View() *membership.View
	Held() int
	// Ask pings whoever has the addresses, by packets that carry nothing else, and tells who answers within that time.
	Ask(addrs []netip.AddrPort, within time.Duration, tell func(peers.Answer))
	// Dial opens a stream to whoever has the address.
	Dial(addr netip.AddrPort, patience time.Duration) (net.Conn, error)
	// Exchange exchanges state with whoever has the address. peers.RefusalOf tells why it failed.
	Exchange(addr netip.AddrPort) error
	// Accuse tells the member, and nobody else, that this node suspects it at that incarnation.
	Accuse(name string, addr netip.AddrPort, incarnation uint32)
	// Spread tells all members a message of our own, and this node's core what it says. The id tells it from others.
	Spread(id uint64, message []byte, says membership.Input)
	// Tell tells the node's core.
	Tell(membership.Input)
	// Left says whether the node has left its cluster.
	Left() bool
	Addresses
}

// Addresses is what a node knows of addresses, without asking there.
type Addresses interface {
	// IsSelf returns what recognises this node's own.
	IsSelf() func(netip.AddrPort) bool
	// Allowed says whether members may be there.
	Allowed(netip.Addr) bool
	// PlainAt says whether a member is or was there, and plain memberlists only.
	PlainAt(netip.AddrPort) bool
	// Vouch notes that a node of ours runs there, though the member may be gone.
	Vouch(netip.AddrPort)
	// Literal returns the address of a seed that is one; false for a name.
	Literal(seed string) (netip.AddrPort, bool)
	// Resolve looks a seed up.
	Resolve(ctx context.Context, seed string) ([]netip.AddrPort, error)
}

// Config is what a Healer goes by.
type Config struct {
	Name     string        // of this node
	Interval time.Duration // in which the cluster makes one attempt; 0 for no healing
	// Apart: the cluster has a name or a key, so that no other one's nodes and programs are understood.
	Apart bool
	// ByName: Node.Ask pings the failed member by name, and nothing else shows that it is back.
	ByName         bool
	GossipInterval time.Duration
	ProbeInterval  time.Duration
	ProbeTimeout   time.Duration
	StreamTimeout  time.Duration
	Logger         zerolog.Logger
}

// Stats counts what was done. Attempts are addresses that were asked whether somebody is there, Reached those of them that answered and
// exchanged state, Heals the times when members came back after that.
type Stats struct{ Attempts, Reached, Heals uint64 }

// Healer tries failed members and seeds again. Its methods are safe for concurrent use, but for Run, which is called once.
type Healer struct {
	node Node
	cfg  Config
	log  zerolog.Logger
	plan *plan // Run's alone

	attempts, reached, heals atomic.Uint64

	wake    chan struct{} // holds a token when there are new signs
	failure chan struct{} // holds a token when a member has failed

	mu    sync.Mutex
	seeds []string // guarded by mu; as they were given
	signs signs    // guarded by mu
	// sought are the addresses of failed members that are asked just now, with who has told us his list of members there.
	sought map[netip.AddrPort]*encounter // guarded by mu
}

// MaxSeeds bounds how many seeds are remembered; the newest stay.
const MaxSeeds = 64

// SettleRounds is how many gossip rounds news of an exchange get to spread before it is looked what came of it.
const SettleRounds = 5

// New returns the healer of a node. It does nothing before Run.
func New(node Node, cfg Config) *Healer {
	return &Healer{
		node: node, cfg: cfg, log: cfg.Logger, wake: make(chan struct{}, 1), failure: make(chan struct{}, 1),
		plan: newPlan(cfg.Interval, rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))),
	}
}

// Stats returns the counters.
func (h *Healer) Stats() Stats {
	return Stats{Attempts: h.attempts.Load(), Reached: h.reached.Load(), Heals: h.heals.Load()}
}

// SetSeeds replaces the seeds to return to.
func (h *Healer) SetSeeds(seeds []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.seeds = slices.Clone(seeds[max(0, len(seeds)-MaxSeeds):])
}

// AddSeeds adds those that are not among them yet.
func (h *Healer) AddSeeds(seeds []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range seeds {
		if !slices.Contains(h.seeds, s) {
			h.seeds = append(h.seeds, s)
		}
	}
	h.seeds = slices.Delete(h.seeds, 0, max(0, len(h.seeds)-MaxSeeds))
}

// Seeds returns the seeds to return to.
func (h *Healer) Seeds() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.seeds)
}

// Failed takes that a member has failed, which ends the long pauses of a cluster that is whole. It waits for nothing.
func (h *Healer) Failed() {
	select {
	case h.failure <- struct{}{}:
	default:
	}
}

// Run tries failed members and seeds again until the node leaves or ctx ends.
func (h *Healer) Run(ctx context.Context) {
	timer := time.NewTimer(h.plan.pause())
	defer timer.Stop()
	for intervals := 1; !h.node.Left(); {
		select {
		case <-timer.C:
			if h.plan.turn(h.node.Held(), intervals) {
				h.takeTurn(ctx)
			}
			intervals = span(h.node.Held(), h.node.View().Count(membership.Failed) > 0)
			timer.Reset(time.Duration(intervals) * h.plan.pause())
		case <-h.failure:
			if intervals > 1 {
				intervals = 1
				timer.Reset(h.plan.pause())
			}
		case <-h.wake:
			h.heed(ctx)
		case <-ctx.Done():
			return
		}
	}
}

func (h *Healer) takeTurn(ctx context.Context) {
	around := h.look()
	t, ok := h.plan.pick(time.Now(), around.situation)
	if !ok {
		return
	}
	reached, strangers := h.try(ctx, t, around)
	h.shun(strangers, around.held)
	if reached {
		h.follow(ctx, t, around)
	}
}

// jitter returns a time from [0, d).
func jitter(d time.Duration) time.Duration { return rand.N(max(d, 1)) }

// surroundings is a situation with what it was made of.
type surroundings struct {
	situation
	view *membership.View
	at   map[netip.AddrPort]bool // addresses of members that are held
}

// look looks at the view. A failed member whose address belongs to a member
// that is held has been replaced: nothing can be found there.
func (h *Healer) look() surroundings {
	s := surroundings{view: h.node.View(), at: make(map[netip.AddrPort]bool)}
	for m := range s.view.All() {
		if held(m) {
			s.at[m.Addr] = true
		}
	}
	s.held = len(s.at)
	isSelf := h.node.IsSelf()
	for m := range s.view.All() {
		if m.State == membership.Failed && !m.Probation && m.Addr.IsValid() && h.tryable(m.Addr) && !s.at[m.Addr] && !isSelf(m.Addr) {
			s.failed = append(s.failed, Target{Name: m.Name, Addr: m.Addr, Incarnation: m.Incarnation, Since: m.Since})
		}
	}
	for _, seed := range h.Seeds() {
		if addr, ok := h.node.Literal(seed); !ok || !s.at[addr] && !isSelf(addr) {
			s.seeds = append(s.seeds, seed)
		}
	}
	return s
}

func held(m membership.Member) bool {
	return m.State == membership.Alive || m.State == membership.Suspect
}

// tryable reports whether a failed member may be tried at that address. It may come from another node's memory, and nobody
// has checked it as the address of a member that joins is: it must not make this node send to a network that is
// not allowed, to a whole network or, by an address that stands for any, to itself.
func (h *Healer) tryable(addr netip.AddrPort) bool {
	ip := addr.Addr()
	return addr.Port() != 0 && !ip.IsUnspecified() && !ip.IsMulticast() && ip != broadcast && h.node.Allowed(ip)
}

var broadcast = netip.AddrFrom4([4]byte{255, 255, 255, 255})

// maxSeedAddrs bounds how many addresses of one seed are tried at a turn.
const maxSeedAddrs = 8

// try tries a failed member or a seed, as reach does.
func (h *Healer) try(ctx context.Context, t Target, s surroundings) (reached bool, strangers []netip.AddrPort) {
	if t.seed == "" {
		return h.TryMember(t)
	}
	addrs, err := h.node.Resolve(ctx, t.seed)
	if err != nil && len(addrs) == 0 {
		h.log.Debug().Err(err).Str("seed", t.seed).Msg("healing: cannot resolve the seed; retrying")
		return false, nil
	}
	// What belongs to members that are held is left out, and strangers who are left alone.
	isSelf := h.node.IsSelf()
	addrs = slices.DeleteFunc(addrs, func(a netip.AddrPort) bool { return s.at[a] || isSelf(a) || h.plan.leftAlone(time.Now(), a) })
	rand.Shuffle(len(addrs), func(i, j int) { addrs[i], addrs[j] = addrs[j], addrs[i] })
	return h.reach(addrs[:min(len(addrs), maxSeedAddrs)], t.stream)
}

// TryMember tries a failed member, at whose address somebody else may be met, and tells all members of that. It says whether state was exchanged, and
// where somebody is who cannot be a member of this cluster.
func (h *Healer) TryMember(t Target) (reached bool, strangers []netip.AddrPort) {
	before, met := h.node.View(), h.seek(t.Addr)
	reached, strangers = h.reach([]netip.AddrPort{t.Addr}, t.stream)
	if found, members := met(); found != "" {
		h.tellMerged(t.Name, found, members, before)
	}
	return reached, strangers
}

// reach asks one address after the other whether somebody is there and
// exchanges state with the first that is. It says whether there was one, and where somebody is who cannot be a member of this cluster.
func (h *Healer) reach(addrs []netip.AddrPort, stream bool) (reached bool, strangers []netip.AddrPort) {
	for _, addr := range addrs {
		h.attempts.Add(1)
		who := h.ask(addr, stream)
		switch who {
		case peers.Nobody:
			continue
		case peers.Stranger:
			strangers = append(strangers, addr)
			continue
		case peers.Silent, peers.Somebody:
			if ours, err := h.belongs(addr); !ours {
				if err == nil || who == peers.Silent { // one that is overloaded answers packets nevertheless
					strangers = append(strangers, addr)
				}
				h.log.Debug().Err(err).Stringer("addr", addr).Msg("healing: cannot confirm that the responding node belongs to this cluster")
				continue
			}
		}
		if err := h.node.Exchange(addr); err != nil {
			switch peers.RefusalOf(err) {
			case peers.AnotherCluster, peers.AnotherProgram:
				strangers = append(strangers, addr)
			case peers.WithoutAnswer: // one that is overloaded answers packets nevertheless
				if who == peers.Silent {
					strangers = append(strangers, addr)
				}
			}
			h.log.Debug().Err(err).Stringer("addr", addr).Msg("healing: it answered, but the state exchange failed")
			continue
		}
		h.reached.Add(1)
		return true, strangers
	}
	return false, strangers
}

// shun leaves strangers alone for a while.
func (h *Healer) shun(strangers []netip.AddrPort, held int) {
	for _, addr := range strangers {
		if h.plan.shun(time.Now(), addr, held) {
			h.log.Info().Stringer("addr", addr).Msg("healing: another program, or a node of another cluster, now has the address of a failed member or seed; not joining it, and retrying with backoff")
		}
	}
}

// ask asks by one packet, or by opening a stream, with the patience of a
// probe: a dial of the engine's may hang for long. Whoever has the address now
// is welcome, so the packet names nobody.
func (h *Healer) ask(addr netip.AddrPort, stream bool) (who peers.Who) {
	if stream && !h.cfg.ByName {
		conn, err := h.node.Dial(addr, h.cfg.ProbeTimeout)
		if err != nil {
			return peers.Nobody
		}
		_ = conn.Close()
		who = peers.Silent
	}
	h.node.Ask([]netip.AddrPort{addr}, h.cfg.ProbeTimeout, func(a peers.Answer) { who = max(who, a.Who) })
	return who
}

// follow comes after a sign that members which are failed here can be reached
// again: one of them or a seed answered, or others hold them alive. What
// separated them from this node is over, so all of them are told that they are
// held failed, and then tried, unless the news have brought them back already.
//
// Being told matters because the engine takes a failed member back only when it
// refutes, and it cannot refute what it does not know of.
func (h *Healer) follow(ctx context.Context, t Target, before surroundings) {
	settle, others := SettleRounds*h.cfg.GossipInterval, 0
	burst, failed := h.plan.reached(time.Now()), h.plan.open(time.Now(), before.failed)
	began := time.Now()
	if burst {
		h.accuseAll(failed, settle)
	}
	if !wait.For(ctx, settle-time.Since(began)) {
		return
	}
	if burst {
		for _, batch := range h.plan.batches(failed) {
			tried, strangers := h.tryAll(batch)
			h.shun(strangers, before.held)
			others += tried
			if tried > 0 && !wait.For(ctx, h.cfg.GossipInterval/2+jitter(h.cfg.GossipInterval)) {
				return
			}
		}
		if !wait.For(ctx, settle) {
			return
		}
	}
	back, met := compare(before.view, h.node.View())
	switch {
	case t.seed != "" && back+met == 0:
		h.plan.leaveAlone(time.Now(), t.seed, before.held)
	case t != (Target{}) && back+met > 0:
		h.heals.Add(1)
		h.tellHealed(t, len(before.failed), others, back, met)
	}
}

// tryAll tries those of the batch that are still failed, all at the same time,
// and returns how many they were and at which addresses strangers are.
func (h *Healer) tryAll(batch []Target) (tried int, strangers []netip.AddrPort) {
	view := h.node.View()
	var wg sync.WaitGroup
	found := make([][]netip.AddrPort, len(batch))
	for i, t := range batch {
		if m, ok := view.Member(t.Name); ok && m.State == membership.Failed {
			tried++
			wg.Go(func() { _, found[i] = h.TryMember(t) })
		}
	}
	wg.Wait()
	return tried, slices.Concat(found...)
}

// compare counts the members that were failed before and are held now, and those
// that are held now and were not known.
func compare(before, now *membership.View) (back, met int) {
	for m := range now.All() {
		if !held(m) {
			continue
		}
		switch was, known := before.Member(m.Name); {
		case !known:
			met++
		case was.State == membership.Failed:
			back++
		}
	}
	return back, met
}

// tellHealed writes to the log and to the journal what came of a success.
func (h *Healer) tellHealed(t Target, failed, others, back, met int) {
	whom, subject := fmt.Sprintf("reached %s after %v", t.Name, time.Since(t.Since).Round(time.Second)), t.Name
	for m := range h.node.View().All() {
		if m.Addr == t.Addr && m.Name != t.Name && held(m) {
			whom = fmt.Sprintf("reached %s at the address of %s", m.Name, t.Name)
		}
	}
	if t.seed != "" {
		whom, subject = "reached the seed "+t.seed, h.cfg.Name
	}
	note := fmt.Sprintf("%s; %d other failed members tried at once; %d of %d are back", whom, others, back, failed)
	if met > 0 {
		note += fmt.Sprintf(", %d are new", met)
	}
	h.log.Info().Msg("healed: " + note)
	h.node.Tell(membership.Healed{Name: subject, Note: note})
}
