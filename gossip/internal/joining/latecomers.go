package joining

import (
	"context"
	"slices"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/membership"
)

// When all agents restart on busy hosts, a member can run for long before this node hears of it. So time alone does not
// fail a member of the last run: the node first connects to a few of the absent ones. A host accepts that however
// starved its agent is. While any of them runs, more of the others may too.

const (
	// latecomersTried are probed at a time, every latecomerProbes probe intervals.
	latecomersTried, latecomerProbes = 4, 5
	// maxLateRounds of that without an arrival end the wait, as a stalled member's allowance ends after a minute.
	maxLateRounds = 12
)

// awaitLatecomers returns once the absent members of the last run seem to be down, or ctx has ended. It reports whether
// it has restored the records of some meanwhile.
func (j *Joiner) awaitLatecomers(ctx context.Context, last *lastRun) (restored bool) {
	fewest := len(last.members)
	for rounds := 0; rounds < maxLateRounds && !j.newcomerNeedsRecords(last); rounds++ {
		var failed, settled []membership.Record
		for _, r := range j.Absent() {
			if r.State == membership.Failed {
				failed = append(failed, r)
			} else {
				settled = append(settled, r)
			}
		}
		if len(failed) < fewest {
			fewest, rounds = len(failed), 0
		}
		tried := random.Some(failed, latecomersTried)
		down := j.notRunning(ctx, tried)
		if j.detector.Congested() { // its own dials may have been too slow
			down = nil
		}
		if len(down) == len(tried) {
			break
		}
		restored = j.Restore(slices.Concat(settled, down)) || restored
		j.inherit(last)
		j.await(last, j.Absent())
		if !wait.For(ctx, latecomerProbes*j.cfg.ProbeInterval) {
			break
		}
	}
	return restored
}

// newcomerNeedsRecords reports whether a member relies on the records being restored in time: see MayLackMembers.
func (j *Joiner) newcomerNeedsRecords(last *lastRun) bool {
	former := map[string]bool{}
	for _, m := range last.members {
		former[m.Name] = true
	}
	isNew := func(m membership.Member) bool { return !former[m.Name] }
	return j.cfg.AwaitsReadmission() && slices.ContainsFunc(j.detector.Others(), isNew)
}

// notRunning returns the members whose hosts show no agent of this cluster. It exchanges state with one that replies.
func (j *Joiner) notRunning(ctx context.Context, members []membership.Record) (down []membership.Record) {
	var (
		exchanging sync.Mutex
		all        sync.WaitGroup
	)
	runs := make([]bool, len(members))
	for i, m := range members {
		all.Go(func() {
			conn, err := j.detector.Dial(m.Addr, j.detector.LocalHealth().Timeout(j.cfg.ProbeTimeout))
			if err != nil {
				return
			}
			timeout, began := 2*j.cfg.ProbeInterval, time.Now()
			if !j.detector.PingOn(ctx, conn, m.Name, timeout) {
				runs[i] = time.Since(began) >= timeout // a proxy or another member closes the connection
				return
			}
			exchanging.Lock()
			defer exchanging.Unlock()
			if runs[i] = j.detector.Holds(m.Name); !runs[i] {
				err := j.detector.Exchange(m.Addr) // an agent with another key replies too
				runs[i] = err == nil || tooSlow(err)
			}
		})
	}
	all.Wait()
	for i, m := range members {
		if !runs[i] {
			down = append(down, m)
		}
	}
	return down
}
