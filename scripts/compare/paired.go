package main

import (
	"errors"
	"fmt"
	"io"
	"log"
	"math"
	"slices"
	"strings"

	"heartbeat/simulator/oracle/stats"
	"heartbeat/simulator/scenario"
)

// The paired comparison has two stages, because about 200 scores would otherwise need 14 seeds each before any could be
// significant. The first stage screens all of them on a few seeds. The second tests those that moved, in the direction
// in which they moved, on fresh seeds. These are independent of the selection, so Holm's correction has to cover only
// the scores that are tested.
const (
	screeningSeeds  = 4
	confirmingSeeds = 12
	significance    = 0.05
	// tailSeeds find a tail of one run in nine about 19 times in 20. Six such runs against none are significant.
	tailSeeds = 96
)

// paired compares two builds on the same seeds.
type paired struct {
	before, after runner
	more          int
}

// sample has one score of both builds, by run.
type sample struct{ before, after []float64 }

func sampleOf(s score, t trial, before, after []observation) (pairs sample) {
	for i := range before {
		a, b := s.of(t, &before[i]), s.of(t, &after[i])
		if !math.IsNaN(a) && !math.IsNaN(b) {
			pairs.add(sample{[]float64{a}, []float64{b}})
		}
	}
	return pairs
}

func (s *sample) add(more sample) {
	s.before, s.after = append(s.before, more.before...), append(s.after, more.after...)
}

func (s sample) differences() []float64 {
	d := make([]float64, len(s.before))
	for i := range d {
		d[i] = s.after[i] - s.before[i]
	}
	return d
}

func (s sample) change() float64 { return stats.Mean(s.differences()) }

// moved reports whether the change is large enough to matter.
func (s sample) moved(least float64) bool {
	return len(s.before) > 0 && math.Abs(s.change()) > max(least, stats.Mean(s.before)/10)
}

// finding is a score that was tested.
type finding struct {
	trial, score string
	sample
	p float64
}

func (p paired) run(t trial, first, count int) (before, after []observation, err error) {
	seeds := scenario.Seeds{{First: uint64(first), Last: uint64(first + count - 1)}}
	log.Printf("%s, seeds %s", t.name, seeds)
	if before, err = p.before(t, seeds); err != nil {
		return nil, nil, err
	}
	after, err = p.after(t, seeds)
	return before, after, err
}

// confirm tests the scores that moved in the screening runs.
func (p paired) confirm(t trial, before, after []observation) (found []finding, err error) {
	var freshBefore, freshAfter []observation
	for _, s := range scores {
		screened := sampleOf(s, t, before, after)
		if !screened.moved(s.least) {
			continue
		}
		if freshBefore == nil {
			if freshBefore, freshAfter, err = p.run(t, len(before)+1, confirmingSeeds*p.more); err != nil {
				return nil, err
			}
		}
		f := finding{trial: t.name, score: s.title, sample: sampleOf(s, t, freshBefore, freshAfter), p: 1}
		if f.moved(s.least) && f.change()*screened.change() > 0 {
			f.p = stats.PairedPermutation(f.differences()) / 2
		}
		found = append(found, f)
	}
	return found, nil
}

// tail compares how often the last observer takes over twice the usual time to fail a dead host. A few such runs hardly
// move a mean, and the screening seldom meets one.
func (p paired) tail(t trial) (finding, error) {
	before, after, err := p.run(t, 1, tailSeeds*p.more)
	if err != nil {
		return finding{}, err
	}
	times := sampleOf(score{of: overCrashes(1, failedTimes)}, t, before, after)
	limit := 2 * stats.Quantile(slices.Sorted(slices.Values(slices.Concat(times.before, times.after))), 0.5)
	late := func(times []float64) []float64 {
		flags := make([]float64, len(times))
		for i, seconds := range times {
			if seconds > limit {
				flags[i] = 1
			}
		}
		return flags
	}
	runs := sample{late(times.before), late(times.after)}
	title := fmt.Sprintf("runs with a verdict after more than %.0f s", limit)
	return finding{t.name, title, runs, stats.PairedPermutation(runs.differences())}, nil
}

// compare writes the report, and returns whether any difference is significant.
func (p paired) compare(w io.Writer, trials []trial) (differs bool, err error) {
	var found, tails []finding
	var skipped []string
	pools := make([]sample, len(scores))
	runs, identical := 0, 0
	for _, t := range trials {
		before, after, err := p.run(t, 1, screeningSeeds*p.more)
		if errors.Is(err, errUnsupported) {
			skipped = append(skipped, t.name)
			continue
		}
		if err != nil {
			return false, err
		}
		for i := range before {
			runs++
			if before[i].Run.TraceHash == after[i].Run.TraceHash {
				identical++
			}
		}
		for i, s := range scores {
			pools[i].add(sampleOf(s, t, before, after))
		}
		moved, err := p.confirm(t, before, after)
		if err != nil {
			return false, err
		}
		found = append(found, moved...)
		if t.tail {
			f, err := p.tail(t)
			if err != nil {
				return false, err
			}
			tails = append(tails, f)
		}
	}
	if runs == 0 {
		return false, errors.New("no scenario was compared: check -only, and that both builds can run it")
	}
	for i, s := range scores {
		if s.pooled { // these are tested whatever the screening shows, so its runs serve
			found = append(found, finding{"all", s.title, pools[i], stats.PairedPermutation(pools[i].differences())})
		}
	}
	rows, significant := findingRows(found)
	tailRows, longer := findingRows(tails) // a family of its own: rare events cannot outweigh the others' correction
	significant += longer
	text := "| Scenario | Mean per run | Runs | Earlier | Now | p | |\n|---|---|--:|--:|--:|--:|---|\n" + rows + tailRows
	text += fmt.Sprintf("\nSignificant differences: %d. Scenarios: %d. Identical screening runs: %d of %d.\n",
		significant, len(trials)-len(skipped), identical, runs)
	if len(skipped) > 0 {
		text += "Not compared, because a build is too old for them: " + strings.Join(skipped, ", ") + ".\n"
	}
	_, err = io.WriteString(w, text)
	return significant > 0, err
}

// findingRows leaves out what the fresh seeds did not bear out at all.
func findingRows(found []finding) (text string, significant int) {
	var raw []float64
	for _, f := range found {
		raw = append(raw, f.p)
	}
	for i, adjusted := range stats.Holm(raw) {
		f, mark := found[i], ""
		switch {
		case adjusted < significance && f.change() > 0:
			mark = "**worse**"
		case adjusted < significance:
			mark = "**better**"
		case f.p >= significance && f.trial != "all":
			continue
		}
		if mark != "" {
			significant++
		}
		text += fmt.Sprintf("| %s | %s | %d | %.2f | %.2f | %.2g | %s |\n",
			f.trial, f.score, len(f.before), stats.Mean(f.before), stats.Mean(f.after), adjusted, mark)
	}
	return text, significant
}
