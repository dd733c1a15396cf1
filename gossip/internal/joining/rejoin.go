package joining

import (
	"context"
	"fmt"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/membership"
)

// A restarted node has its seeds and its saved members. After a crash it waits for any of them, and so does a node
// without seeds. But if the node has left, or all of those members have, the whole cluster may be stopped, and some node
// must be the first to start. The members are then only a fallback, for which the node does not wait.

// seedsHeadStart is how long the seeds are tried before the fallback.
const seedsHeadStart = 2 * time.Second

// Rejoin is gossip.Node.Rejoin.
func (j *Joiner) Rejoin(ctx context.Context, seeds []string, members []membership.Member, report Report,
) (JoinResult, error) {
	j.detector.ReleaseInbound() // as in join, which a first node does not reach
	j.firstSeeds.CompareAndSwap(nil, new(slices.Clone(seeds)))
	firstSeeds := *j.firstSeeds.Load()
	reseeded := !slices.Equal(seeds, firstSeeds) // they may be meant to lead to another cluster
	j.reseeded.Store(reseeded)
	if j.waitsFor(members, len(firstSeeds) > 0) {
		return j.Retry(ctx, seeds, members, report)
	}
	if reseeded {
		members = nil
	}
	if len(seeds) > 0 {
		result, err := j.retrySeedsFirst(ctx, seeds, members, report)
		if err != nil || len(result.Joined) > 0 {
			return result, err
		}
	}
	result, err := j.joinEarlier(ctx, members)
	if refusedByCluster(err) { // the cluster runs, so this node is not its first
		return j.Retry(ctx, seeds, members, report)
	}
	return result, err
}

// waitsFor reports whether the saved members are more than a fallback.
func (j *Joiner) waitsFor(members []membership.Member, hasSeeds bool) bool {
	j.carry.mu.Lock()
	defer j.carry.mu.Unlock()
	if hasSeeds && j.carry.seedsFirst {
		return false
	}
	return slices.ContainsFunc(members, func(m membership.Member) bool { return m.State != membership.Left })
}

// retrySeedsFirst tries the members separately, so that their absence does not hold back a node that is its own seed.
func (j *Joiner) retrySeedsFirst(ctx context.Context, seeds []string, members []membership.Member, report Report,
) (JoinResult, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	found := make(chan JoinResult, 1)
	fallBack := func(context.Context) {
		for wait.For(ctx, seedsHeadStart) && j.State().Phase == Confirming { // a seed may have answered
		}
		if ctx.Err() != nil {
			return
		}
		if result, err := j.Retry(ctx, nil, members, nil); err == nil && len(result.Joined) > 0 {
			found <- result
			cancel()
		}
	}
	if len(members) > 0 {
		j.detector.Go(fallBack) // if the node is closed, Retry reports that
	}
	result, err := j.Retry(ctx, seeds, nil, report)
	if err != nil && len(found) > 0 {
		j.keepSeeds(seeds)
		return <-found, nil
	}
	return result, err
}

// joinEarlier joins the members that have started before this node. Later ones come by themselves, so finding none is
// no error. If none has answered within a probe timeout, the search continues in the background.
func (j *Joiner) joinEarlier(ctx context.Context, members []membership.Member) (JoinResult, error) {
	if err := j.detector.Begin(); err != nil {
		return JoinResult{}, err
	}
	defer j.detector.End()
	if len(members) == 0 {
		return JoinResult{}, nil
	}
	var result JoinResult
	done := make(chan error, 1)
	j.detector.Fork(func() {
		attempt, stop := context.WithCancel(j.detector.Context())
		defer stop()
		var err error
		result, err = j.Retry(attempt, nil, members, func(int, time.Duration, error) { stop() })
		done <- err
		if err != nil && !refusedByCluster(err) {
			// The network may have been down. The members that run list this node as left, so they do not look for it.
			j.detector.Go(func(ctx context.Context) {
				ctx, cancel := context.WithTimeout(ctx, j.cfg.ForgetLeft) // then they have forgotten it
				defer cancel()
				s := j.searchFor(nil, members)
				s.background = true
				_, _ = j.retry(ctx, s, nil) // the node already runs alone
			})
		}
	})
	timeout := time.After(j.cfg.ProbeTimeout)
	for {
		select {
		case err := <-done:
			if refusedByCluster(err) || j.detector.Context().Err() != nil {
				return result, err
			}
			return result, nil
		case <-timeout:
			if j.State().Phase != Confirming {
				return JoinResult{}, nil
			}
		case <-ctx.Done():
			return JoinResult{}, fmt.Errorf("gave up joining: %w", context.Cause(ctx))
		}
	}
}
