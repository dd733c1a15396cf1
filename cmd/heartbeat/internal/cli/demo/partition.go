package demo

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"heartbeat/simulator"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/report"
)

// partition shows what indirect probes are for. It is simulated, because cutting real links needs root.
func (d *demo) partition(ctx context.Context) error {
	d.title("Partial partition, simulated in virtual time with plain memberlist")
	d.say("n1 and n2 (west) cannot reach n4 and n5 (east); n3 (middle) reaches all.")
	d.say("Every node runs, so each verdict is a false positive.")
	arms := []result.Arm{
		{Label: "direct probes only", Set: []string{"probe.indirect=0"}},
		{Label: "indirect probes", Set: []string{"probe.indirect=3"}},
	}
	wrong := make([]int, len(arms))
	for i := range arms {
		e, err := simulator.Load("false-positive", arms[i].Set)
		if err != nil {
			return err
		}
		arms[i].Result, err = simulator.Run(ctx, e, d.Simulator)
		if err != nil || ctx.Err() != nil {
			return fmt.Errorf("simulating the partition: %w", cmp.Or(err, ctx.Err()))
		}
		for _, run := range arms[i].Result.Runs {
			if run.BrokenOff != "" {
				return fmt.Errorf("simulating the partition: seed %d was aborted: %s", run.Seed, run.BrokenOff)
			}
			wrong[i] += run.Verdicts.False()
		}
	}
	var b strings.Builder
	if err := report.TerminalTimelines(&b, arms, d.Report); err != nil {
		return err
	}
	fmt.Fprintln(d.Out, strings.TrimRight(strings.ReplaceAll(b.String(), "\n", "\n   "), " "))
	d.say("false positives in %d runs: %d without indirect probes, %d with them", len(arms[0].Result.Runs), wrong[0], wrong[1])
	return nil
}
