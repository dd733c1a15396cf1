package simulator

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"heartbeat/gossip/usertext/words"
	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/scenario"
)

// notes says what the answer does not cover.
func (t *tuner) notes(ctx context.Context) ([]string, error) {
	if t.answer.Outcome == result.TuneNone && t.opts.Packets <= 1 {
		return []string{"The search kept probe.interval. To try faster probes, add --packets 4."}, nil
	}
	if !t.answer.Outcome.Safe() {
		return nil, nil
	}
	runs, err := t.runWhole(ctx, trial{set: t.answer.Overrides()}, t.seeds)
	if err != nil {
		return nil, err
	}
	notes := append(t.missingFaults(), t.acceptedVerdicts(runs)...)
	if len(t.expectations()) < len(t.e.Scenario.Expect) {
		notes = append(notes, "Expectations about services, leads and sessions were left out: memberlist alone has none.")
	}
	return notes, nil
}

// missingFaults names the common faults that the scenario lacks, if the advice gives up tolerance for them.
func (t *tuner) missingFaults() (notes []string) {
	sc, before, after := t.e.Scenario, t.answer.Before, t.answer.After
	pauses := func(machine bool) bool {
		return slices.ContainsFunc(sc.Timeline, func(s scenario.Step) bool { return s.Pause != nil && s.Pause.Machine == machine })
	}
	sooner := after.DeadHost < before.DeadHost
	if sooner && !pauses(true) {
		notes = append(notes, "The scenario has no frozen host (pause with machine: true), so these settings may fail "+
			"every VM that is migrated.")
	}
	if after.Hung < before.Hung && !pauses(false) {
		notes = append(notes, "The scenario has no paused process, so a throttled agent may be failed.")
	}
	if sooner && !lossy(sc) {
		notes = append(notes, "The scenario loses no packets. If your network does, add loss and burst.")
	}
	return notes
}

// acceptedVerdicts names the faults that were long enough to excuse verdicts on running nodes.
func (t *tuner) acceptedVerdicts(runs []oracle.RunResult) []string {
	var faults []string
	for i := range runs {
		for _, f := range runs[i].Faults {
			if runningVerdicts(f) > 0 && !slices.Contains(faults, t.faultName(f.Step)) {
				faults = append(faults, t.faultName(f.Step))
			}
		}
	}
	if len(faults) == 0 {
		return nil
	}
	brief := words.Duration(cmp.Or(t.e.Scenario.BriefOutage, scenario.DefaultBriefOutage))
	return []string{fmt.Sprintf("Running nodes are still declared failed in outages of over %s: %s. "+
		"To tolerate those too, raise brief_outage.", brief, words.List(faults))}
}
