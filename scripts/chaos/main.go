//go:build linux

// Chaos runs the real binary on several hosts under seeded random faults, and checks what clients recorded.
// docs/dev/chaos.md describes its use. Three rules keep its verdict honest:
//
//   - Checkers read only the history, never the cluster.
//   - Healing restores power, network and disks, and restarts what systemd would restart. Operator steps come from the
//     manual, are printed, and are taken only after recovery has been measured.
//   - A fault that cannot be injected ends the run, and a checker that saw nothing fails.
package main

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
)

var (
	program       = flag.String("heartbeat", "bin/heartbeat", "the `binary` to test")
	seed          = flag.Uint64("seed", 0, "seed of the fault schedule (default random)")
	duration      = flag.Duration("duration", 0, "how long to keep starting rounds of faults (default until every kind has occurred)")
	hostCount     = flag.Int("hosts", 5, "number of hosts, 5 to 30")
	workloadNames = flag.String("workloads", "", "comma-separated `workloads` (default all but the opt-in ones)")
	faultNames    = flag.String("faults", "", "comma-separated `faults` (default all)")
	settings      = flag.String("set", "", "space-separated `KEY=VALUE` settings for every agent")
	useIPv6       = flag.Bool("ipv6", false, "give the hosts only IPv6 addresses, and the agents no network.bind")
	reports       = flag.String("out", "reports/chaos", "`directory` in which each run creates one for its logs")
)

const (
	exitViolation = 1
	exitNoVerdict = 2
)

func main() {
	role := os.Getenv(roleVariable)
	if role == roleClient {
		chosen, err := choose("workload", os.Args[1], allWorkloads())
		must(err)
		chosen[0].client(os.Args[2:])
		return
	}
	flag.Parse()
	workloads, faults, err := selection()
	must(err)
	if role == roleHarness {
		enterSandbox()
		os.Exit(run(workloads, faults))
	}
	if *seed == 0 {
		must(flag.Set("seed", fmt.Sprint(1+rand.IntN(1e6))))
	}
	var args []string
	flag.Visit(func(f *flag.Flag) { args = append(args, "-"+f.Name+"="+f.Value.String()) })
	fmt.Printf("chaos: seed %d, workloads %v; repeat with: make chaos FLAGS=\"'%s'\"\n",
		*seed, workloads, strings.Join(args, "' '"))
	os.Exit(runSandbox(args))
}

// selection validates the flags and returns the workloads and faults that they select.
func selection() (workloads []*workload, faults []fault, err error) {
	switch {
	case flag.NArg() > 0:
		return nil, nil, fmt.Errorf("unexpected argument %q; -h lists the flags", flag.Arg(0))
	case *hostCount < 5 || *hostCount > 30:
		return nil, nil, errors.New("-hosts must be 5 to 30")
	case *duration < 0:
		return nil, nil, errors.New("-duration must not be negative")
	}
	if workloads, err = choose("workload", *workloadNames, allWorkloads()); err != nil {
		return nil, nil, err
	}
	if *workloadNames == "" {
		workloads = slices.DeleteFunc(workloads, func(w *workload) bool { return w.optIn })
	}
	if *useIPv6 && slices.ContainsFunc(workloads, func(w *workload) bool { return w.name == "postgres" }) {
		return nil, nil, errors.New("the postgres workload follows docs/postgres.sh, which needs IPv4")
	}
	if both, err := choose("workload", "shop,traffic", slices.Clone(workloads)); err == nil {
		return nil, nil, fmt.Errorf("the workloads %v use the same ports; choose one", both)
	}
	faults = slices.Concat(commonFaults, clockFaults())
	if !slices.ContainsFunc(workloads, func(w *workload) bool { return w.optIn }) { // those give hosts fixed roles
		faults = append(faults, loseHost)
	}
	for _, w := range workloads {
		faults = append(faults, w.faults...)
	}
	for _, w := range workloads {
		faults = slices.DeleteFunc(faults, func(f fault) bool { return slices.Contains(w.without, f.name) })
	}
	faults, err = choose("fault", *faultNames, faults)
	return workloads, faults, err
}

// choose returns the items named in a comma-separated list, or all items for an empty list.
func choose[T fmt.Stringer](kind, list string, all []T) ([]T, error) {
	names := strings.Fields(strings.ToLower(strings.ReplaceAll(list, ",", " ")))
	for _, name := range names {
		if !slices.ContainsFunc(all, func(item T) bool { return item.String() == name }) {
			return nil, fmt.Errorf("unknown %s %q; choose from %v", kind, name, all)
		}
	}
	return slices.DeleteFunc(all, func(item T) bool { return len(names) > 0 && !slices.Contains(names, item.String()) }), nil
}

// must ends the run when the harness itself fails. Exiting is all the cleanup needed: see runSandbox.
func must(err error) {
	if err != nil {
		fmt.Printf("chaos: NO VERDICT: %v\n", err)
		os.Exit(exitNoVerdict)
	}
}
