// Package search looks for situations in which heartbeat's failure detector is worse than memberlist's.
//
// Among hundreds of situations some look worse by chance. One seed therefore only selects candidates, and a loss
// counts when a test on fresh seeds confirms it.
package search

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"heartbeat/simulator"
	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/stats"
)

const (
	screenSeeds  = "1"
	confirmSeeds = "101-110"
	// tolerance is the ratio of median detection times above which heartbeat is slower.
	tolerance = 1.2
	// significance is the two-sided p-value below which a difference is not chance.
	significance = 0.02
)

// Score is how one detector did, with one value for each seed.
type Score struct {
	Detection      []float64 // median seconds to a verdict; a missed crash counts until the end of the run
	FalsePositives []float64 // including verdicts about brief outages
	// Times has every observer's detection time in the first run, so that all situations weigh alike when pooled.
	Times []float64
}

// Median is the median detection time of the median run.
func (s Score) Median() float64 { return median(s.Detection) }

func median(values []float64) float64 {
	if len(values) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// Outcome compares the detectors in one situation.
type Outcome struct {
	Situation
	Memberlist, Heartbeat Score
	// Slower and LessAccurate are heartbeat's confirmed losses.
	Slower, LessAccurate bool
}

// Lost says whether a loss was confirmed.
func (o Outcome) Lost() bool { return o.Slower || o.LessAccurate }

func (o Outcome) String() string {
	text := fmt.Sprintf("%s: detection %.1f s (memberlist %.1f s), false positives per run %.1f (memberlist %.1f), %d seeds",
		o.Name, o.Heartbeat.Median(), o.Memberlist.Median(),
		stats.Mean(o.Heartbeat.FalsePositives), stats.Mean(o.Memberlist.FalsePositives), len(o.Heartbeat.Detection))
	if o.Slower {
		text += ", SLOWER"
	}
	if o.LessAccurate {
		text += ", MORE FALSE POSITIVES"
	}
	return text
}

// Save writes the situation into dir as a scenario file with the seeds of the confirmation.
func (o Outcome) Save(dir string) error {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return err
	}
	text := fmt.Sprintf("# %v\n# heartbeat simulate compare %s.yaml --arm memberlist --arm %s\n%sseeds: %s\n",
		o, o.Name, o.Arm, o.YAML, confirmSeeds)
	return os.WriteFile(filepath.Join(dir, o.Name+".yaml"), []byte(text), 0o666)
}

// Screen runs both detectors on one seed. It confirms no loss.
func Screen(ctx context.Context, s Situation, opts simulator.Options) (Outcome, error) {
	return compare(ctx, s, screenSeeds, opts)
}

// Try runs both detectors on the same seeds, and again on fresh seeds if heartbeat looks worse.
func Try(ctx context.Context, s Situation, opts simulator.Options) (Outcome, error) {
	o, err := Screen(ctx, s, opts)
	if err != nil || !o.looksSlower() && !o.looksLessAccurate() {
		return o, err
	}
	return confirm(ctx, s, opts)
}

// confirm tests on fresh seeds whether heartbeat loses.
func confirm(ctx context.Context, s Situation, opts simulator.Options) (Outcome, error) {
	o, err := compare(ctx, s, confirmSeeds, opts)
	if err != nil {
		return o, err
	}
	o.Slower = o.looksSlower() && differ(o.Heartbeat.Detection, o.Memberlist.Detection)
	o.LessAccurate = o.looksLessAccurate() && differ(o.Heartbeat.FalsePositives, o.Memberlist.FalsePositives)
	return o, nil
}

// looksSlower is false when memberlist has no detection times: it had declared the nodes failed before they crashed.
func (o Outcome) looksSlower() bool {
	return o.Memberlist.Median() > 0 && o.Heartbeat.Median() > tolerance*o.Memberlist.Median()
}

func (o Outcome) looksLessAccurate() bool {
	return stats.Mean(o.Heartbeat.FalsePositives) > stats.Mean(o.Memberlist.FalsePositives)
}

func differ(a, b []float64) bool {
	differences := make([]float64, len(a))
	for i := range a {
		differences[i] = a[i] - b[i]
	}
	return stats.PairedPermutation(differences) < significance
}

func compare(ctx context.Context, s Situation, seeds string, opts simulator.Options) (o Outcome, err error) {
	o.Situation = s
	if o.Memberlist, err = score(ctx, s, "memberlist", seeds, opts); err != nil {
		return o, err
	}
	o.Heartbeat, err = score(ctx, s, s.Arm, seeds, opts)
	return o, err
}

func score(ctx context.Context, s Situation, preset, seeds string, opts simulator.Options) (score Score, err error) {
	arm, err := simulator.ParseArm(preset)
	if err != nil {
		return score, err
	}
	e, err := simulator.Parse(s.Name+".yaml", []byte(s.YAML), append(arm.Set, "seeds="+seeds)...)
	if err != nil {
		return score, err
	}
	result, err := simulator.Run(ctx, e, opts)
	if err != nil {
		return score, fmt.Errorf("%s with %s: %w", s.Name, preset, err)
	}
	for i, run := range result.Runs {
		if run.BrokenOff != "" {
			return score, fmt.Errorf("%s with %s, seed %d: %s", s.Name, preset, run.Seed, run.BrokenOff)
		}
		score.FalsePositives = append(score.FalsePositives, float64(run.Verdicts.False()+run.Verdicts.Brief))
		times := detectionTimes(run.Crashes)
		if score.Detection = append(score.Detection, median(times)); i == 0 {
			score.Times = times
		}
	}
	return score, ctx.Err()
}

func detectionTimes(crashes []oracle.Crash) (times []float64) {
	for _, c := range crashes {
		for _, t := range c.Times {
			times = append(times, float64(t))
		}
		times = append(times, slices.Repeat([]float64{float64(c.Until - c.At)}, c.Undetected)...)
	}
	return times
}
