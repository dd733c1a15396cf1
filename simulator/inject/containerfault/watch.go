package containerfault

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"heartbeat/simulator/inject/docker"
	"heartbeat/simulator/internal/wait"
)

// restartPollInterval replaces pollInterval while a partition survives restarts, because the time until a restart is
// noticed is part of the gap.
const restartPollInterval = 200 * time.Millisecond

// watcher follows a partition that this process has applied.
type watcher struct {
	host    *Host
	p       *Partition
	note    func(string)
	escaped []string  // the containers that were reported
	began   time.Time // when the first helper started, by the engine's clock
}

// Watch waits until ctx or a partition from Apply ends, and fails if the partition stops holding before that. With
// SurviveRestarts, it gives restarted containers their rules again. It calls note for each way in which packets can get
// around the fault without ending it.
func (h *Host) Watch(ctx context.Context, p *Partition, note func(string)) error {
	if p.sides == nil {
		return errors.New("only the process that applied a partition can watch it")
	}
	ctx, cancel := context.WithDeadline(ctx, p.Ends)
	defer cancel()
	w := &watcher{host: h, p: p, note: note}
	defer w.closeGaps()
	interval := pollInterval
	if p.SurviveRestarts {
		interval = restartPollInterval
	}
	for {
		if err := w.poll(ctx, false); err != nil && ctx.Err() == nil {
			return err
		}
		if wait.Sleep(ctx, interval) != nil {
			return w.poll(context.WithoutCancel(ctx), true) // it may have broken since the last poll
		}
	}
}

func (w *watcher) poll(ctx context.Context, last bool) error {
	at := time.Now()
	seen, err := w.host.observe(ctx, w.p)
	if err != nil {
		return err
	}
	var problems []string
	for i, o := range seen {
		if started := o.helper.State.StartedAt; w.began.IsZero() || !started.IsZero() && started.Before(w.began) {
			w.began = started
		}
		if problem := w.problem(i, o); problem != "" {
			problems = append(problems, problem)
		}
	}
	if w.p.SurviveRestarts {
		w.track(seen, at)
	}
	if len(problems) > 0 {
		return fmt.Errorf("the partition ended early: %s", strings.Join(problems, "; "))
	}
	if !last {
		w.followAddresses(ctx)
	}
	if w.p.SurviveRestarts && !last {
		if err := w.restore(ctx, seen); err != nil {
			return fmt.Errorf("the partition ended early: cannot put the rules back: %w", err)
		}
	}
	return w.noteEscapes(ctx, last)
}

// followAddresses updates the rules when a container gains or loses an address, as with a virtual IP.
func (w *watcher) followAddresses(ctx context.Context) {
	p := w.p
	for i := range p.sides {
		s := &p.sides[i]
		if s.helper == nil || s.outdated {
			continue
		}
		s.helper.keepAlive()
		if r := s.helper.latest.Load(); r != nil && len(r.Addresses) > 0 {
			// Docker's addresses stay, so that a container that is disconnected and reconnected is cut off at once.
			s.addresses = append(parseAddresses(p.Targets[i].Addresses), r.Addresses...)
		}
	}
	_ = p.each(func(i int) error { return p.updatePeers(ctx, i) }) // a helper that fails exits, which the next poll reports
}

// problem returns the reason why target i ends the partition, or "". Unlike Check, it also counts a run that is over.
func (w *watcher) problem(i int, o observation) string {
	p, t := w.p, w.p.Targets[i]
	restorable := o.ranAgain(t) || !o.container.Up() || p.sides[i].helper == nil
	switch {
	case p.SurviveRestarts && restorable:
		return ""
	case p.restartedDuring(t, o):
		return p.lostRules(t, "restarted")
	case !time.Now().Before(p.Ends): // the helpers exit by themselves
		return ""
	}
	return p.problem(t, o)
}

// restartedDuring reports whether a target has started again before the end of the partition. The engine's clock may
// differ from ours, so it is consulted only if this process looks late, as after Ctrl-Z.
func (p *Partition) restartedDuring(t Target, o observation) bool {
	return o.ranAgain(t) && (time.Since(p.Ends) < pollInterval || o.container.State.StartedAt.Before(p.Ends))
}

// noteEscapes reports each container once that belongs in a group and runs without rules. The last poll adds those that
// have come and gone between two polls.
func (w *watcher) noteEscapes(ctx context.Context, last bool) error {
	others, err := w.host.outsiders(ctx, w.p)
	if err != nil {
		return err
	}
	for _, s := range others {
		if slices.Contains(w.escaped, s.Name()) {
			continue
		}
		ran := s.Up()
		if !ran && last && !w.began.IsZero() {
			c, err := w.host.docker.Inspect(ctx, s.ID)
			if err != nil && !errors.Is(err, docker.ErrNotFound) {
				return err
			}
			ran = c.State.FinishedAt.After(w.began)
		}
		if ran {
			w.escaped = append(w.escaped, s.Name())
			w.note(EscapeNote(s.Name()))
		}
	}
	return nil
}

// EscapeNote explains why a container of Status.Escaped has no rules.
func EscapeNote(name string) string {
	return name + " is not cut off: it comes from `compose run`, or started after the partition; " +
		"use `compose exec`, or name the container in a group"
}
