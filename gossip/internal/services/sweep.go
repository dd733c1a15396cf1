package services

import (
	"context"
	"iter"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// A fault seldom cuts only one link, and routine probes need 2N probe intervals to meet all of them. So a node that
// finds one tests its links to the members whose instances it hands out, within the detector's budget. It also tells
// the far ends of a few cut links, which may not have noticed. They believe only their own test.

const (
	sweepAtOnce   = 6   // tests of cut links then send about as much as the budget's rate
	sweepClean    = 128 // working links in a row end a sweep, which bounds the cost of a single cut in a large cluster
	sweepAttempts = 3   // for a member that no relay has reached, because the relays may be cut off too
	sweepNotices  = 8
	sweepRest     = 10 * time.Second
)

// cutNotice is shorter than a hint, which tells the two apart.
const cutNotice = "c"

// sweeper is the state of the sweeps.
type sweeper struct {
	worker    *wait.Worker
	known     map[string]bool // the members that were relayed after the last sweep; only the worker uses it
	seen      map[string]bool // those that followRoutes saw last
	verifying atomic.Bool     // a notice
}

// followRoutes wakes the sweeper if the set of relayed members has changed.
func (k *Catalog) followRoutes() {
	if relayed := k.relayed(); !maps.Equal(relayed, k.sweeper.seen) {
		k.sweeper.seen = relayed
		k.sweeper.worker.WakeUp()
	}
}

// sweepIfCut runs a sweep if there is a cut link that the last one did not know.
func (k *Catalog) sweepIfCut(ctx context.Context) (pause time.Duration, idle bool) {
	relayed := k.relayed()
	fresh := slices.DeleteFunc(slices.Sorted(maps.Keys(relayed)), func(name string) bool { return k.sweeper.known[name] })
	k.sweeper.known = relayed
	if len(fresh) == 0 {
		return 0, true
	}
	if hosts := k.servingHosts(); len(hosts) > 0 {
		k.node.Send(fresh[0], wire.AboutServices, []byte(cutNotice))
		sortByLikeness(hosts, fresh[0], k.node.View())
		k.sweep(ctx, hosts)
		wait.For(ctx, askTick) // for the view to show the last results
		k.sweeper.known = k.relayed()
		wait.For(ctx, sweepRest)
	}
	return 0, true
}

func (k *Catalog) relayed() map[string]bool {
	names := make(map[string]bool)
	for name := range k.node.View().Relayed() {
		names[name] = true
	}
	return names
}

// servingHosts returns the members with an instance that gets traffic, in random order.
func (k *Catalog) servingHosts() []string {
	list, hosts := k.Now(), make(map[string]bool)
	for _, name := range list.Names {
		for _, i := range list.Of(name) {
			if i.Serving {
				hosts[i.Member.Name] = true
			}
		}
	}
	return random.Shuffled(slices.Sorted(maps.Keys(hosts)))
}

// sortByLikeness puts those hosts first that share a subnet or tags with the member behind a cut link.
func sortByLikeness(hosts []string, member string, view *membership.View) {
	cut, _ := view.Member(member)
	subnet, _ := cut.Addr.Addr().Prefix(min(cut.Addr.Addr().BitLen()-8, 64))
	likeness := make(map[string]int)
	for _, name := range hosts {
		m, _ := view.Member(name)
		if subnet.Contains(m.Addr.Addr()) {
			likeness[name]++
		}
		for key, value := range cut.Tags {
			if m.Tags[key] == value {
				likeness[name]++
			}
		}
	}
	slices.SortStableFunc(hosts, func(a, b string) int { return likeness[b] - likeness[a] })
}

// unheardFirst puts off the hosts whose packets still arrive. Their links work in at least one direction.
func (k *Catalog) unheardFirst(hosts []string) iter.Seq[string] {
	return func(yield func(string) bool) {
		since := time.Now().Add(-askEvery)
		var heard []string
		for _, name := range hosts {
			if m, _ := k.node.View().Member(name); k.node.LastHeard(m).After(since) {
				heard = append(heard, name)
			} else if !yield(name) {
				return
			}
		}
		slices.Values(heard)(yield)
	}
}

func (k *Catalog) sweep(ctx context.Context, hosts []string) {
	var clean, cuts atomic.Int32
	var all sync.WaitGroup
	slots := make(chan struct{}, sweepAtOnce)
	for name := range k.unheardFirst(hosts) {
		slots <- struct{}{}
		if clean.Load() >= sweepClean || ctx.Err() != nil {
			break
		}
		all.Go(func() {
			defer func() { <-slots }()
			if !k.findsCut(ctx, name) {
				clean.Add(1)
				return
			}
			clean.Store(0)
			if cuts.Add(1) < sweepNotices {
				k.node.Send(name, wire.AboutServices, []byte(cutNotice))
			}
		})
	}
	all.Wait()
}

// findsCut tests the link to a live member, unless it is known to be cut.
func (k *Catalog) findsCut(ctx context.Context, name string) bool {
	for range sweepAttempts {
		m, _ := k.node.View().Member(name)
		live := m.State == membership.Alive || m.State == membership.Suspect && !m.Unreachable
		if !live || m.Local || m.Via != "" {
			break
		}
		if direct, cut := k.node.TestRoute(ctx, m); direct || cut {
			return cut
		}
	}
	return false
}

// verifyNotice tests the link to a member that has found it cut. It does not block.
func (k *Catalog) verifyNotice(from string) {
	if k.sweeper.verifying.CompareAndSwap(false, true) {
		k.node.Go(func(ctx context.Context) {
			defer k.sweeper.verifying.Store(false)
			k.findsCut(ctx, from)
		})
	}
}
