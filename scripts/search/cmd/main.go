// Command cmd is "make search". It exits with 1 if it confirms a loss against memberlist, and with 2 on an error.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"runtime"
	"slices"
	"sync/atomic"

	"heartbeat/scripts/search"
	"heartbeat/simulator"
	"heartbeat/simulator/oracle/stats"
)

var screen = flag.Bool("screen", false, "run one seed of each situation for the totals, and confirm no loss")

func main() {
	class := flag.String("class", string(search.All), "general, frozen-host, short-outage, long, mixed, or all of them in turn")
	arm := flag.String("arm", "heartbeat", "what to compare with memberlist: heartbeat or replacement")
	replayer := flag.String("simulator", "bin/"+simulator.ReplayerName, "executable for exact replay; without it, runs are statistical")
	first := flag.Uint64("first", 1, "number of the first situation")
	count := flag.Uint64("count", 300, "how many situations to draw")
	out := flag.String("out", "reports/search", "directory for the scenario files of confirmed losses")
	jobs := flag.Int("jobs", runtime.NumCPU(), "how many situations to run at a time")
	child := flag.Bool("child", false, "internal: run the seed given on standard input")
	flag.Parse()
	if *child {
		if err := simulator.Child(context.Background(), os.Stdin, os.Stdout); err != nil {
			log.Fatal(err)
		}
		return
	}
	opts := simulator.Options{Child: []string{os.Args[0], "-child"}, Jobs: 1}
	if _, err := os.Stat(*replayer); err == nil {
		opts.Replayer = *replayer
	} else {
		fmt.Fprintf(os.Stderr, "search: saved seeds will not replay exactly: %v\n", err)
	}
	losses, err := run(opts, *arm, search.Class(*class), *first, *count, max(*jobs, 1), *out)
	if err != nil {
		fmt.Fprintln(os.Stderr, "search:", err)
		os.Exit(2)
	}
	os.Exit(min(losses, 1))
}

type trial struct {
	outcome, smallest search.Outcome
	err               error
}

// tryAll delivers count trials in the order in which they end.
func tryAll(opts simulator.Options, arm string, class search.Class, first, count uint64, jobs int) <-chan trial {
	trials := make(chan trial)
	try := search.Try
	if *screen {
		try = search.Screen
	}
	var begun atomic.Uint64
	for range jobs {
		go func() {
			for i := begun.Add(1); i <= count; i = begun.Add(1) {
				s := search.Draw(class, first+i-1)
				if s.Arm = arm; arm != "heartbeat" {
					s.Name += "-" + arm
				}
				var t trial
				if t.outcome, t.err = try(context.Background(), s, opts); t.outcome.Lost() {
					t.smallest, t.err = search.Shrink(context.Background(), t.outcome, opts)
				}
				trials <- t
			}
		}()
	}
	return trials
}

func run(opts simulator.Options, arm string, class search.Class, first, count uint64, jobs int, out string) (losses int, err error) {
	if class != search.All && !slices.Contains(search.Classes, class) {
		return 0, fmt.Errorf("unknown class %q: use general, frozen-host, short-outage, long, mixed or all", class)
	}
	if arm != "heartbeat" && arm != "replacement" {
		return 0, fmt.Errorf("unknown arm %q: use heartbeat or replacement", arm)
	}
	var ratios, ourTimes, theirTimes []float64
	var ours, theirs float64
	trials := tryAll(opts, arm, class, first, count, jobs)
	for range count {
		trial := <-trials
		if trial.err != nil {
			return losses, trial.err
		}
		o := trial.outcome
		fmt.Println(o)
		if o.Memberlist.Median() > 0 && o.Heartbeat.Median() > 0 {
			ratios = append(ratios, o.Heartbeat.Median()/o.Memberlist.Median())
		}
		ourTimes, theirTimes = append(ourTimes, o.Heartbeat.Times...), append(theirTimes, o.Memberlist.Times...)
		ours += stats.Mean(o.Heartbeat.FalsePositives)
		theirs += stats.Mean(o.Memberlist.FalsePositives)
		if o.Lost() {
			losses++
			if err := trial.smallest.Save(out); err != nil {
				return losses, fmt.Errorf("cannot save %s: %w", o.Name, err)
			}
		}
	}
	slices.Sort(ratios)
	slices.Sort(ourTimes)
	slices.Sort(theirTimes)
	if !*screen {
		fmt.Printf("%d situations, %d confirmed losses\n", count, losses)
	}
	for _, q := range []float64{0.5, 0.9, 0.99} {
		fmt.Printf("detection time of all observers, p%.0f: %.1f s (memberlist %.1f s)\n",
			100*q, stats.Quantile(ourTimes, q), stats.Quantile(theirTimes, q))
	}
	fmt.Printf("detection time relative to memberlist: median %.2f, 90th percentile %.2f\n",
		stats.Quantile(ratios, 0.5), stats.Quantile(ratios, 0.9))
	fmt.Printf("false positives in one run of each: %.0f (memberlist %.0f)\n", ours, theirs)
	return losses, nil
}
