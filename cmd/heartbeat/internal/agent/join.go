package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"heartbeat/gossip"
	"heartbeat/membership"
)

// join begins to look for the cluster through the seeds and through members of
// the last run, and ends what an earlier call had begun.
func (a *agent) join(ctx context.Context, seeds []string) {
	a.stopJoin()
	ctx, a.stopJoin = context.WithCancel(ctx)
	a.seeds.Store(&seeds)
	a.ownSeed.Store(false)
	var known []membership.Member
	if !a.node.JoinState().Joined { // afterwards they are in the view
		known = a.known
	}
	if len(seeds)+len(known) == 0 {
		a.node.EndSeedWait()
		a.log.Info().Msg("no seeds are set and no members are known: the node is alone until another one joins it (cluster.seeds)")
		return
	}
	a.work.Go(func() { a.followLocalSeeds(ctx, seeds) })
	settled := make(chan struct{})
	a.settled = settled
	a.work.Go(func() { a.joinUntil(ctx, seeds, known, sync.OnceFunc(func() { close(settled) })) })
}

func (a *agent) currentSeeds() []string {
	if seeds := a.seeds.Load(); seeds != nil {
		return *seeds
	}
	return a.opts.Settings.Seeds
}

// joinUntil calls settled once its first attempt is over.
func (a *agent) joinUntil(ctx context.Context, seeds []string, known []membership.Member, settled func()) {
	defer settled()
	a.log.Info().Strs("seeds", seeds).Int("known_members", len(known)).Msg("joining the cluster")
	result, err := a.node.Rejoin(ctx, seeds, known, func(attempt int, wait time.Duration, err error) {
		settled()
		a.savers.members.Schedule() // for the JoinHistory
		if errors.Is(err, gossip.ErrNameConflict) {
			a.lineage.noteConflict()
			a.savers.identity.Schedule()
		}
		failed := describeFailures(err, seeds, len(known))
		a.log.Warn().Int("attempt", attempt).Stringer("next_try_in", wait.Round(time.Millisecond)).Strs("failed", failed).
			Msg("no seed has accepted this node")
	})
	switch {
	case ctx.Err() != nil:
		return // told to end, or begun anew with other seeds
	case err != nil:
		a.log.Error().Str("error", oneLine(err)).Msg("gave up joining")
		return
	}
	a.noteRejoined(ctx, seeds, result)
	a.node.EndSeedWait()
	a.savers.identity.Schedule() // see identity.Unconfirmed
	a.node.SetSeeds(seeds)       // not the members of the last run: who fails is tried again anyway
	if len(result.Joined)+len(seeds) == 0 {
		a.log.Info().Msg("no seeds are set and all known members have left: the node is alone until it meets another one")
		return
	}
	if len(result.Joined) == 0 {
		a.ownSeed.Store(true)
		a.log.Info().Strs("seeds", seeds).Stringer("own_addr", a.node.Self().Addr).
			Msg("all seeds resolve to this node, so it starts a new cluster; to join an existing one, set cluster.seeds to a member's address and port")
		return
	}
	line := a.log.Info().Strs("through", result.Joined)
	if failures := describeFailed(result.Failed, seeds, len(known)); len(failures) > 0 {
		line = line.Strs("failed", failures)
	}
	line.Msg("joined the cluster")
}

// adviceOn returns advice only if no seed has an address.
func adviceOn(err error) (advice string) {
	all, ok := err.(interface{ Unwrap() []error }) // as Join returns it
	if !ok {
		return ""
	}
	for _, e := range all.Unwrap() {
		seed, ok := errors.AsType[*gossip.SeedError](e)
		if !ok || seed.Advice() == "" {
			return ""
		}
		advice = seed.Advice()
	}
	return advice
}

// describeFailures says for each seed why it failed; the members of the last
// run are only counted.
func describeFailures(err error, seeds []string, known int) []string {
	list, ok := errors.AsType[interface {
		error
		Unwrap() []error
	}](err)
	if !ok {
		return []string{oneLine(err)}
	}
	var failed []*gossip.SeedError
	var texts []string
	for _, e := range list.Unwrap() {
		if seed, ok := errors.AsType[*gossip.SeedError](e); ok {
			failed = append(failed, seed)
			continue
		}
		texts = append(texts, oneLine(e))
	}
	return append(texts, describeFailed(failed, seeds, known)...)
}

func describeFailed(failed []*gossip.SeedError, seeds []string, known int) []string {
	var texts []string
	var ofLastRun []*gossip.SeedError
	for _, e := range failed {
		if known > 0 && !slices.Contains(seeds, e.Seed) {
			ofLastRun = append(ofLastRun, e)
			continue
		}
		texts = append(texts, oneLine(e))
	}
	if len(ofLastRun) > 0 {
		texts = append(texts, fmt.Sprintf("%d of %d members of the last run, such as %s", len(ofLastRun), known, oneLine(ofLastRun[0])))
	}
	return texts
}
