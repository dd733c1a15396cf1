package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/gossip/usertext/words"
	"heartbeat/simulator"
	"heartbeat/simulator/oracle"
	results "heartbeat/simulator/oracle/result"
	"heartbeat/simulator/report"
	"heartbeat/simulator/scenario"
)

// quickFaultNodes is the largest cluster whose faults are measured by default. Larger ones take minutes for each fault.
const quickFaultNodes = 100

func (a *app) simulateLoadCmd() *cli.Command {
	accuracy := simulator.DefaultAccuracy
	return &cli.Command{
		Name: "load", Usage: "measure a node's network traffic by cluster size, idle and during faults",
		Description: "The report compares idle traffic with all-to-all heartbeats, a central monitor, and\n" +
			"the theoretical minimum for any failure detector (Gupta et al., 2001), at the same\n" +
			"detection time, packet loss and false-positive probability. During faults, it shows\n" +
			"mean traffic, the busiest second and open sockets beside memberlist's. Clusters of\n" +
			"hundreds of nodes take minutes; --nodes 10,30,100 --faults none takes seconds.",
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "nodes", Value: "10,30,100,300,1000", Usage: "cluster `SIZES` to measure"},
			&cli.StringFlag{
				Name: "faults", Value: strings.Join(simulator.LoadFaults(), ","), Usage: "`FAULTS` to measure, or none",
			},
			&cli.StringFlag{
				Name: "fault-nodes", Usage: "cluster `SIZES` to measure during faults",
				DefaultText: fmt.Sprintf("those of --nodes from %d to %d", simulator.MinFaultNodes, quickFaultNodes),
			},
			&cli.DurationFlag{Name: "duration", Value: 2 * time.Minute, Usage: "measure idle clusters for this `TIME`"},
			&cli.DurationFlag{Name: "within", Value: accuracy.Within, Usage: "detection `TIME` that the baselines must achieve"},
			&cli.StringFlag{Name: "loss", Value: "1%", Usage: "`SHARE` of messages lost, for the baselines and in the simulated network"},
			&cli.Float64Flag{Name: "mistake", Value: accuracy.Mistake, Usage: "`CHANCE` of a false positive within the detection time, for the baselines"},
			&cli.StringFlag{Name: "seeds", Value: "1", Usage: "run each size with these `SEEDS`"},
			overrideFlag(),
		}, runFlags("load.json and report.html")...),
		Action: a.simulateLoad,
	}
}

func (a *app) simulateLoad(ctx context.Context, c *cli.Command) error {
	sizes, err := clusterSizes(c, "nodes", scenario.MinNodes)
	if err != nil {
		return err
	}
	faults, faultSizes, err := selectLoadFaults(c, sizes)
	if err != nil {
		return err
	}
	loss, err := scenario.ParseFraction(c.String("loss"))
	if err != nil {
		return usagef("--loss: %w", err)
	}
	seeds, err := scenario.ParseSeeds(c.String("seeds"))
	if err != nil {
		return usagef("--seeds: %w", err)
	}
	if c.Duration("duration") <= 0 {
		return usagef("invalid --duration %s: it must be positive", c.Duration("duration"))
	}
	points := len(sizes) + 2*len(faults)*len(faultSizes) // each fault also runs with memberlist
	s, err := a.newSimulation(ctx, c, seeds, points*seeds.Len(), 0)
	if err != nil {
		return err
	}
	s.opts.Seeds = seeds
	var measured func(results.LoadPoint)
	if cost := loadCost(sizes, c.Duration("duration"), len(faults), faultSizes) * float64(seeds.Len()); cost > slowLoad {
		s.note(fmt.Sprintf("This takes roughly %s of CPU time; idle sizes are printed as they finish.", roughly(cost)))
		s.note("The quick form: heartbeat simulate load --nodes 10,30,100 --faults none")
		measured = func(p results.LoadPoint) {
			_ = s.show.Close()                    // the row takes the place of the progress line
			_ = a.print(report.LoadRow(p) + "\n") // the report will fail as well
		}
	}
	curve, err := simulator.LoadCurve(ctx, sizes, simulator.LoadOptions{
		Options: s.opts, Duration: c.Duration("duration"), Set: c.StringSlice("set"),
		Faults: faults, FaultNodes: faultSizes, Measured: measured,
		Accuracy: oracle.Accuracy{Within: c.Duration("within"), Mistake: c.Float64("mistake"), Loss: float64(loss)},
	})
	if err = s.finish(err); curve == nil {
		return cannotRun(err)
	}
	if measured != nil {
		_ = a.print("\n")
	}
	return s.end(ctx, "the measurement", err, documents{
		terminal: func(w io.Writer) error { return report.TerminalLoadCurve(w, curve, s.report) },
		name:     "load.json", json: curve.Write,
		html: func(w io.Writer) error { return report.HTMLLoadCurve(w, curve) },
	})
}

// slowLoad is the number of CPU seconds from which a measurement announces its length, and prints rows early.
const slowLoad = 10

// loadCost estimates the CPU seconds of one seed. Its factors are fitted to the default sizes on a server's core.
func loadCost(sizes []int, idle time.Duration, faults int, faultSizes []int) (seconds float64) {
	for _, size := range sizes {
		n := float64(size)
		seconds += idle.Minutes() * (n/170 + n*n/95000)
	}
	for _, size := range faultSizes {
		n := float64(size)
		seconds += float64(faults) * (n/35 + n*n/2000)
	}
	return seconds
}

func roughly(seconds float64) string {
	if seconds < 115 {
		return words.Count(10*int(seconds/10+0.5), "second")
	}
	return words.Count(int(seconds/60+0.5), "minute")
}

// selectLoadFaults returns the faults and the sizes at which to measure them.
func selectLoadFaults(c *cli.Command, idleSizes []int) (faults []string, sizes []int, err error) {
	if c.String("faults") == "none" {
		if c.IsSet("fault-nodes") {
			return nil, nil, usagef("--fault-nodes has no effect with --faults none: remove one of them")
		}
		return nil, nil, nil
	}
	faults = strings.Split(strings.ReplaceAll(c.String("faults"), " ", ""), ",")
	if c.IsSet("fault-nodes") {
		sizes, err = clusterSizes(c, "fault-nodes", simulator.MinFaultNodes)
		return faults, sizes, err
	}
	unfit := func(n int) bool { return n < simulator.MinFaultNodes || n > quickFaultNodes }
	sizes = slices.DeleteFunc(slices.Clone(idleSizes), unfit)
	if len(sizes) == 0 && c.IsSet("faults") {
		return nil, nil, usagef("--nodes has no size from %d to %d: give the sizes for --faults with --fault-nodes",
			simulator.MinFaultNodes, quickFaultNodes)
	}
	return faults, sizes, nil
}

func clusterSizes(c *cli.Command, flag string, least int) ([]int, error) {
	var sizes []int
	for word := range strings.SplitSeq(c.String(flag), ",") {
		n, err := strconv.Atoi(strings.TrimSpace(word))
		if err != nil || n < least || n > scenario.MaxNodes {
			return nil, usagef("--%s: invalid cluster size %q: use numbers from %d to %d, such as 10,30,100", flag, word, least, scenario.MaxNodes)
		}
		sizes = append(sizes, n)
	}
	return sizes, nil
}
