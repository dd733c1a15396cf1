package main

import (
	"io"
	"log"
	"math/rand/v2"
	"strings"
	"testing"

	"heartbeat/simulator"
	"heartbeat/simulator/oracle"
	"heartbeat/simulator/scenario"
)

// noisy stands for a build whose runs vary widely. In the trial "slow", its nodes send extra packets.
func noisy(build uint64, extra oracle.Number) runner {
	draw := rand.New(rand.NewPCG(build, 0))
	return func(t trial, seeds scenario.Seeds) ([]observation, error) {
		all := make([]observation, seeds.Len())
		for i := range all {
			run := &all[i].Run
			run.Bands = []oracle.Band{{Spans: [][2]oracle.Number{{0, 45}}}}
			run.Crashes = []oracle.Crash{{Until: 40, Times: []oracle.Number{12}}}
			run.Refutations = int(20 * draw.ExpFloat64())
			run.Verdicts.Brief = 29 * (draw.IntN(20) / 19)
			run.Load.UDP.PacketsOut = oracle.Number(2 + 2*draw.Float64())
			if t.name == "slow" {
				run.Load.UDP.PacketsOut += extra
			}
		}
		return all, nil
	}
}

func report(t *testing.T, before, after runner) (text string, differs bool) {
	t.Helper()
	log.SetOutput(io.Discard)
	var out strings.Builder
	differs, err := paired{before, after, 1}.compare(&out, trials)
	if err != nil {
		t.Fatal(err)
	}
	return out.String(), differs
}

func TestChanceIsRarelyMarked(t *testing.T) {
	marked := 0
	for i := range uint64(60) {
		if _, differs := report(t, noisy(2*i, 0), noisy(2*i+1, 0)); differs {
			marked++
		}
	}
	if marked > 3 {
		t.Errorf("%d of 60 comparisons of equal builds found a difference", marked)
	}
}

func TestAChangeInOneTrialIsMarked(t *testing.T) {
	for mark, extra := range map[string][2]oracle.Number{"**worse**": {0, 2}, "**better**": {2, 0}} {
		text, differs := report(t, noisy(1, extra[0]), noisy(2, extra[1]))
		_, row, _ := strings.Cut(text, "| slow | packets per node and second |")
		row, _, _ = strings.Cut(row, "\n")
		if !differs || !strings.Contains(row, mark) || !strings.Contains(text, "Significant differences: 1.") {
			t.Errorf("want only the packets of slow marked %s:\n%s", mark, text)
		}
	}
}

func TestARareLongTailIsMarked(t *testing.T) {
	usual := noisy(1, 0)
	straggling := func(t trial, seeds scenario.Seeds) ([]observation, error) {
		all, err := usual(t, seeds)
		for i := 9; i < len(all) && t.tail; i += 10 {
			all[i].Run.Crashes[0].Undetected = 1
		}
		return all, err
	}
	text, differs := report(t, noisy(1, 0), straggling)
	_, row, _ := strings.Cut(text, "| dead-among-slow | runs with a verdict after more than 24 s | 96 | 0.00 | 0.09 |")
	if !differs || !strings.Contains(row, "**worse**") {
		t.Error(text)
	}
}

func TestATrialThatABuildCannotRunIsNamed(t *testing.T) {
	current := noisy(1, 0)
	old := func(t trial, seeds scenario.Seeds) ([]observation, error) {
		if t.name == "mixed" {
			return nil, errUnsupported
		}
		return current(t, seeds)
	}
	if text, _ := report(t, old, current); !strings.Contains(text, "too old for them: mixed.") {
		t.Error(text)
	}
}

func TestTrialsAreValid(t *testing.T) {
	for _, trial := range trials {
		if _, err := simulator.Parse(trial.name, []byte(trial.scenario())); err != nil {
			t.Error(err)
		}
	}
}
