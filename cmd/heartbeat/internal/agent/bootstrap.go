package agent

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"heartbeat/cmd/heartbeat/internal/base/wait"
	"heartbeat/gossip"
	"heartbeat/gossip/diskfile/atomicfile"
	"heartbeat/gossip/usertext/words"
	"heartbeat/membership"
)

// BootstrapPermit is a file in the data directory that allows one bootstrap of voters.bootstrap.
//
// The setting alone must not be enough: hosts that have lost their data directories cannot tell a new cluster from one
// whose other voters are unreachable. The permit is lost with that state, and is deleted before it is used.
const BootstrapPermit = "bootstrap-voters"

const (
	bootstrapPoll     = 500 * time.Millisecond
	bootstrapAttempts = 5
	// bootstrapReminder is how long a cluster may lack voters before the log warns.
	bootstrapReminder = time.Minute
)

// bootstrapVoters waits until the cluster has voters, and creates them if this node has the permit.
func (a *agent) bootstrapVoters(ctx context.Context, names []string) {
	if len(names) == 0 {
		return
	}
	if a.dir == nil {
		a.log.Warn().Msg("voters.bootstrap has no effect without a data_dir")
		return
	}
	manual := "heartbeat lead voters " + strings.Join(names, " ") + " --new"
	var waiting atomic.Pointer[gossip.Problem]
	defer waiting.Store(nil)
	a.node.ReportProblems(func() []gossip.Problem {
		if p := waiting.Load(); p != nil {
			return []gossip.Problem{*p}
		}
		return nil
	})
	tick := time.NewTicker(bootstrapPoll)
	defer tick.Stop()
	for remind := time.Now().Add(bootstrapReminder); ; {
		_, err := os.Lstat(a.dir.file(BootstrapPermit))
		permitted, missing := err == nil, a.notAlive(names)
		if permitted && len(missing) > 0 {
			waiting.Store(&gossip.Problem{Code: "voters_pending", Args: map[string]string{
				"voters": words.List(names), "missing": words.List(missing),
			}})
		} else {
			waiting.Store(nil)
		}
		switch {
		case a.hasVoters(ctx):
			if permitted {
				a.usePermit()
			}
			return
		case permitted && len(missing) == 0:
			if a.usePermit() {
				a.createVoters(ctx, names, manual)
			}
			return
		case remind.IsZero() || time.Now().Before(remind):
		case permitted:
			remind = time.Time{}
			a.log.Warn().Strs("waiting_for", missing).Msg("the voters will be bootstrapped when all of them have joined")
		default:
			remind = time.Time{}
			a.log.Warn().Msg("no voters are known, and only the host that ran heartbeat init first bootstraps them, once. " +
				"If this cluster has no voters anywhere, run: " + manual)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

func (a *agent) hasVoters(ctx context.Context) bool { return a.node.Leading().List(ctx).Voters != nil }

func (a *agent) notAlive(names []string) []string {
	view := a.node.View()
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		m, ok := view.Member(name)
		return ok && m.State == membership.Alive
	})
}

// usePermit deletes the permit durably, and reports whether it could.
func (a *agent) usePermit() bool {
	err := os.Remove(a.dir.file(BootstrapPermit))
	if err == nil {
		err = atomicfile.SyncDir(a.dir.path)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		a.log.Error().Err(err).Msg("cannot delete the bootstrap permit, so this agent does not bootstrap voters")
	}
	return err == nil
}

func (a *agent) createVoters(ctx context.Context, names []string, manual string) {
	var err error
	for range bootstrapAttempts {
		if err = a.node.BootstrapVoters(ctx, 0, names...); err == nil {
			a.log.Info().Strs("voters", names).Msg("bootstrapped the voters")
			return
		}
		wait.For(ctx, 2*time.Second) // for news of an existing group, or of ours, to arrive
		if a.hasVoters(ctx) {
			return
		}
		if ctx.Err() != nil {
			break
		}
	}
	a.log.Error().Err(err).Msg("cannot bootstrap the voters, and will not try again. Fix the cause, then run: " + manual)
}
