package demo

import (
	"cmp"
	"context"
	"fmt"

	"heartbeat/simulator"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/report"
)

// load shows that a node's traffic does not grow with the cluster.
func (d *demo) load(ctx context.Context) error {
	d.title("Sublinear load: heartbeat simulate load --nodes 10,30,100 --faults none")
	_, err := simulator.LoadCurve(ctx, []int{10, 30, 100}, simulator.LoadOptions{
		Options:  d.Simulator,
		Measured: func(p result.LoadPoint) { d.say("%s", report.LoadRow(p)) },
	})
	if err != nil || ctx.Err() != nil {
		return fmt.Errorf("measuring the load: %w", cmp.Or(err, ctx.Err()))
	}
	return nil
}
