//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

const (
	// restarted is the number of agents in a rolling restart.
	restarted = 5
	// joinFactor bounds the bytes of a start with spare CPU and of a rolling restart, as a multiple of Serf's.
	joinFactor = 1.1
	// spareGap is the smallest -gap that leaves CPU to spare.
	spareGap = 250 * time.Millisecond
)

// isJoin reports whether a phase's traffic counts from its first action, instead of from its last.
func isJoin(phase string) bool { return phase == "start" || phase == "rolling" }

// restartInTurn restarts agents gracefully. Each step waits until all views show the previous one.
func restartInTurn(ctx context.Context, c *cluster) error {
	for range restarted {
		if err := c.awaitMembers(ctx, len(c.agents)); err != nil {
			return err
		}
		seed, next := c.agents[0], c.agents[1]
		used, err := c.group.Interrupt(next.name) // Serf leaves only on this signal
		if err != nil {
			return err
		}
		c.exited = append(c.exited, used)
		c.kill(func(a *agent) bool { return a == next })
		if err := c.awaitMembers(ctx, len(c.agents)); err != nil {
			return err
		}
		for _, a := range c.agents {
			a.removed = slices.DeleteFunc(a.removed, func(name string) bool { return name == next.name })
		}
		if err := c.start(next.host, seed.host); err != nil {
			return err
		}
	}
	return nil
}

// medians returns those of a phase over the rows of several runs. Both are 0 if it has not run.
func medians(rows []row, phase string) (kilobytes float64, right time.Duration) {
	var sizes []float64
	var times []time.Duration
	for _, r := range rows {
		if r.phase == phase {
			sizes, times = append(sizes, r.kilobytes), append(times, r.rightAfter)
		}
	}
	if sizes == nil {
		return 0, 0
	}
	slices.Sort(sizes)
	slices.Sort(times)
	return sizes[len(sizes)/2], times[len(times)/2]
}

// judgeJoins prints the medians of each program, and returns the targets that heartbeat's miss.
func judgeJoins(rows map[string][]row, spareCPU bool) (missed error) {
	for _, phase := range []string{"start", "rolling"} {
		for _, name := range slices.Sorted(maps.Keys(rows)) {
			if kilobytes, right := medians(rows[name], phase); kilobytes > 0 {
				fmt.Printf("median of %-9s %-7s %6.1f kB, views right: %s\n", name, phase, kilobytes, timeText(right))
			}
		}
		own, _ := medians(rows["heartbeat"], phase)
		serf, _ := medians(rows["serf"], phase)
		judged := serf > 0 && (spareCPU || phase == "rolling")
		if judged && own > joinFactor*serf {
			missed = errors.Join(missed, fmt.Errorf("%s: %.1f kB, want at most %.1f", phase, own, joinFactor*serf))
		}
	}
	return missed
}
