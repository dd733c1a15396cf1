//go:build linux

package main

import (
	"io"
	"testing"
	"time"
)

func TestComparisonFailsOnAMissedTarget(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		experiment
		met bool
	}{
		"fast":           {experiment{ratio: 0.4, results: []result{{silence: s}}}, true},
		"slow":           {experiment{ratio: 0.4, results: []result{{silence: 2 * s}}}, false},
		"split brain":    {experiment{ratio: 0.4, results: []result{{silence: s, two: true}}}, false},
		"late":           {experiment{within: s, results: []result{{silence: 2 * s}}}, false},
		"needless":       {experiment{stays: true, results: []result{{taken: true}}}, false},
		"never measured": {experiment{stays: true}, false},
	} {
		c.trials = 1
		reference := &experiment{setup: vrrp, trials: 1, results: []result{{silence: 3 * s, two: true}}}
		if err := printComparison(io.Discard, []*experiment{reference, &c.experiment}); (err == nil) != c.met {
			t.Errorf("%s: %v", name, err)
		}
	}
}
