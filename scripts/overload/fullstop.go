//go:build linux

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"time"

	"golang.org/x/sys/unix"

	"heartbeat/scripts/internal/rig"
)

const (
	// fullStopNodes bounds the size of that cluster.
	fullStopNodes = 100
	// readmissionTime exceeds the 30 s after which an agent that still awaits its readmission reports a minority.
	readmissionTime = 45 * time.Second
)

// fullStops stops all agents of a cluster at once. All but a twentieth return, and must be connected.
func fullStops(ctx context.Context, hosts []*host) (missed error) {
	if err := cutZones(nil); err != nil {
		return err
	}
	for run := range *runs {
		label := fmt.Sprint("fullstop-", run+1)
		if err := fullStop(ctx, label, hosts[:min(len(hosts), fullStopNodes)]); err != nil {
			missed = errors.Join(missed, fmt.Errorf("%s: %w", label, err))
		}
	}
	return missed
}

func fullStop(ctx context.Context, label string, hosts []*host) error {
	sw := heartbeat(*program)
	sw.needsState = true
	c, err := startCluster(ctx, label, sw, hosts)
	defer c.close()
	if err != nil {
		return err
	}
	if err := cmp.Or(c.awaitMembers(ctx, len(hosts)), rig.Sleep(ctx, *settle)); err != nil {
		return err
	}
	if err := c.stopAll(); err != nil {
		return err
	}
	back := hosts[:len(hosts)-max(1, len(hosts)/20)]
	for _, h := range back {
		if err := cmp.Or(c.start(h, hosts[0]), rig.Sleep(ctx, *gap)); err != nil {
			return err
		}
	}
	if err := cmp.Or(c.awaitMembers(ctx, len(back)), rig.Sleep(ctx, readmissionTime)); err != nil {
		return err
	}
	conditions := map[string]int{}
	for _, h := range back {
		condition, err := conditionOf(ctx, h)
		if err != nil {
			return err
		}
		conditions[condition]++
	}
	fmt.Printf("%-12s %d of %d agents have returned, and %d are connected\n", label, len(back), len(hosts), conditions["connected"])
	if conditions["connected"] < len(back) {
		return fmt.Errorf("the conditions are %v, want only connected", conditions)
	}
	return nil
}

// stopAll stops all agents gracefully at the same moment.
func (c *cluster) stopAll() error {
	err := c.signal(unix.SIGTERM)
	for _, a := range c.agents {
		err = errors.Join(err, c.group.Wait(a.name))
	}
	c.kill(func(*agent) bool { return true })
	return err
}

func conditionOf(ctx context.Context, h *host) (string, error) {
	var info struct{ Condition string }
	err := h.Do(func() error {
		output, err := exec.CommandContext(ctx, *program, "info", "--format", "json").Output()
		if err != nil {
			return fmt.Errorf("ask %s for its condition: %w", h.name, err)
		}
		return json.Unmarshal(output, &info)
	})
	return info.Condition, err
}
