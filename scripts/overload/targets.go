//go:build linux

package main

import (
	"fmt"
	"time"
)

const (
	// idleFactor bounds the packet rate at the end of a blip, as a multiple of that in the first idle phase.
	idleFactor = 2
	// starvedVerdicts bounds the wrong verdicts of a whole run with -starved.
	starvedVerdicts = 20
)

// rightWithin is the time in which all views must be right, by phase: at least twice the published time.
var rightWithin = map[string]time.Duration{
	"split": 25 * time.Second, "heal": 6 * time.Second, "die": 16 * time.Second, "noudp": 25 * time.Second,
}

// score has the figures of a run in which heartbeat must beat Serf.
type score struct {
	splitVerdicts int     // wrong verdicts during splits and their healing
	dieBytes      float64 // row.fullBytes of the phase die; 0 if unknown
}

func scoreOf(rows []row) (s score) {
	for _, r := range rows {
		if r.partOfSplit() {
			s.splitVerdicts += r.wrong
		}
		if r.phase == "die" {
			s.dieBytes = r.fullBytes
		}
	}
	return s
}

// recordedSerf stands in for a run of Serf, with its figures for 150 agents on two cores. For other sizes, verdicts are
// scaled by the number of pairs, and bytes are unknown.
func recordedSerf(nodes int, phases []phase) (s score) {
	const recordedNodes = 150
	for _, p := range phases {
		if p.apart {
			s.splitVerdicts += 392 * nodes * nodes / (recordedNodes * recordedNodes)
		}
	}
	if nodes == recordedNodes {
		s.dieBytes = 2671
	}
	return s
}

func (r *row) partOfSplit() bool {
	return r.phase == "split" || r.phase == "retag" || r.phase == "heal"
}

// misses describes the targets that a run has missed. Its first row is start, and idle precedes any fault.
func misses(rows []row, serf score) (missed []string) {
	miss := func(format string, args ...any) { missed = append(missed, fmt.Sprintf(format, args...)) }
	if len(rows) == 1 && rows[0].rightAfter == never {
		miss("start: some views were wrong at the end")
	}
	for _, r := range rows[1:] {
		idleRate := rows[1].packets
		limit, limited := rightWithin[r.phase]
		if r.rightAfter == never {
			miss("%s: some views were wrong at the end", r.phase)
		} else if limited && r.rightAfter > limit {
			miss("%s: all views were right after %.1f s, want at most %s", r.phase, r.rightAfter.Seconds(), limit)
		}
		if r.wrong > 0 && !r.partOfSplit() {
			miss("%s: %d wrong verdicts, want none", r.phase, r.wrong)
		}
		if r.phase == "blip" && r.final >= idleFactor*idleRate {
			miss("blip: %.1f packets per second at the end, want below %.1f", r.final, idleFactor*idleRate)
		}
	}
	own := scoreOf(rows)
	if own.splitVerdicts > 0 && own.splitVerdicts >= serf.splitVerdicts {
		miss("split and heal: %d wrong verdicts, want none or fewer than Serf's %d", own.splitVerdicts, serf.splitVerdicts)
	}
	if serf.dieBytes > 0 && own.dieBytes >= serf.dieBytes {
		miss("die: %.0f bytes per second over the full phase, want fewer than Serf's %.0f", own.dieBytes, serf.dieBytes)
	}
	return missed
}

// starvedMisses is misses for a run with -starved, in which the start counts and speed does not.
func starvedMisses(rows []row) (missed []string) {
	wrong := 0
	for i, r := range rows {
		wrong += r.wrong
		if i > 0 && r.rightAfter == never { // the start may last into the first idle phase
			missed = append(missed, r.phase+": some views were wrong at the end")
		}
	}
	if wrong > starvedVerdicts {
		missed = append(missed, fmt.Sprintf("%d wrong verdicts in all, want at most %d", wrong, starvedVerdicts))
	}
	return missed
}
