//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"heartbeat/scripts/internal/rig"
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
func isJoin(phase string) bool { return phase == "start" || phase == "rolling" || phase == "restart" }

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
		c.exited.cpu += time.Duration(used.Utime.Nano()+used.Stime.Nano()) / time.Duration(len(c.agents))
		c.exited.switches += float64(used.Nvcsw+used.Nivcsw) / float64(len(c.agents))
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

// restartAll kills all agents at once, as a power loss would, and starts them over the state that they have saved.
func restartAll(ctx context.Context, c *cluster) error {
	var hosts []*host
	for _, a := range c.agents {
		hosts = append(hosts, a.host)
	}
	if err := c.signal(unix.SIGSTOP); err != nil { // or the survivors would see the first kills
		return err
	}
	used, err := c.usage()
	if err != nil {
		return err
	}
	c.exited = usage{cpu: used.cpu, switches: used.switches}
	c.kill(func(*agent) bool { return true })
	for _, h := range hosts {
		if err := cmp.Or(c.start(h, hosts[0]), rig.Sleep(ctx, *gap)); err != nil {
			return err
		}
	}
	return nil
}

// judgeJoins returns the targets that heartbeat's medians miss.
func judgeJoins(rows map[string][]row, spareCPU bool) (missed error) {
	for _, phase := range []string{"start", "rolling"} {
		own, serf := medianRow(rows["heartbeat"], phase).kilobytes, medianRow(rows["serf"], phase).kilobytes
		judged := serf > 0 && (spareCPU || phase == "rolling")
		if judged && own > joinFactor*serf {
			missed = errors.Join(missed, fmt.Errorf("%s: %.1f kB, want at most %.1f", phase, own, joinFactor*serf))
		}
	}
	return missed
}
