//go:build linux

package main

import (
	"fmt"
	"time"
)

const (
	healWithin = 30 * time.Second
	// idleFactor bounds the packet rate at the end of a blip, as a multiple of that in the first idle phase.
	idleFactor = 2
)

// recordedSerfVerdicts stands in for a run of Serf, which gave 392 wrong verdicts in a split of 150 agents on two cores.
// Other sizes are scaled by the number of pairs.
func recordedSerfVerdicts(nodes int, phases []phase) (verdicts int) {
	for _, p := range phases {
		if p.apart {
			verdicts += 392 * nodes * nodes / (150 * 150)
		}
	}
	return verdicts
}

func (r *row) partOfSplit() bool { return r.phase == "split" || r.phase == "heal" }

// splitVerdicts counts the wrong verdicts during splits and their healing.
func splitVerdicts(rows []row) (wrong int) {
	for _, r := range rows {
		if r.partOfSplit() {
			wrong += r.wrong
		}
	}
	return wrong
}

// misses describes the targets that a run has missed. Its first rows are start and idle.
func misses(rows []row, serfVerdicts int) (missed []string) {
	miss := func(format string, args ...any) { missed = append(missed, fmt.Sprintf(format, args...)) }
	idleRate := rows[1].packets
	for _, r := range rows[1:] {
		if r.rightAfter == never {
			miss("%s: some views were wrong at the end", r.phase)
		} else if r.phase == "heal" && r.rightAfter > healWithin {
			miss("heal: all views were right after %.1f s, want at most %s", r.rightAfter.Seconds(), healWithin)
		}
		if r.wrong > 0 && !r.partOfSplit() {
			miss("%s: %d wrong verdicts, want none", r.phase, r.wrong)
		}
		if r.phase == "blip" && r.final >= idleFactor*idleRate {
			miss("blip: %.1f packets per second at the end, want below %.1f", r.final, idleFactor*idleRate)
		}
	}
	if wrong := splitVerdicts(rows); wrong > 0 && wrong >= serfVerdicts {
		miss("split and heal: %d wrong verdicts, want none or fewer than Serf's %d", wrong, serfVerdicts)
	}
	return missed
}
