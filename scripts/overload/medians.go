//go:build linux

package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// medianRow has the median of each figure of a phase over several runs, but the sum of their wrong verdicts. It is
// empty if the phase has not run.
func medianRow(all []row, phase string) row {
	rows := slices.DeleteFunc(slices.Clone(all), func(r row) bool { return r.phase != phase })
	if len(rows) == 0 {
		return row{}
	}
	m := row{
		phase:      phase,
		watched:    median(rows, func(r row) time.Duration { return r.watched }),
		rightAfter: median(rows, func(r row) time.Duration { return r.rightAfter }),
		packets:    median(rows, func(r row) float64 { return r.packets }),
		peak:       median(rows, func(r row) float64 { return r.peak }),
		final:      median(rows, func(r row) float64 { return r.final }),
		bytes:      median(rows, func(r row) float64 { return r.bytes }),
		cpuMillis:  median(rows, func(r row) float64 { return r.cpuMillis }),
		switches:   median(rows, func(r row) float64 { return r.switches }),
		megabytes:  median(rows, func(r row) float64 { return r.megabytes }),
		kilobytes:  median(rows, func(r row) float64 { return r.kilobytes }),
	}
	for _, r := range rows {
		m.wrong += r.wrong
	}
	return m
}

func median[T cmp.Ordered](rows []row, figure func(row) T) T {
	var values []T
	for _, r := range rows {
		values = append(values, figure(r))
	}
	slices.Sort(values)
	return values[len(values)/2]
}

func printMedians(rows map[string][]row, planned []phase) {
	fmt.Println("\nMedians of all runs, with the sum of their wrong verdicts:")
	printed := map[string]bool{}
	for _, p := range planned {
		if printed[p.name] {
			continue
		}
		printed[p.name] = true
		for _, program := range slices.Sorted(maps.Keys(rows)) {
			m := medianRow(rows[program], p.name)
			m.print(program)
		}
	}
}
