//go:build linux

// Overload checks that a large cluster of real agents recovers from mass failures while CPU is scarce. Each agent has a
// network namespace in one of three routed zones, and all share this machine's cores. It prints a row for each phase,
// and exits with 1 if heartbeat misses a target (targets.go). Serf can run first, for comparison.
//
// With -calibrate, it instead measures the CPU costs that simulator/engine/virtual/fabric/cpu.go assumes.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"heartbeat/scripts/internal/rig"
)

var (
	program   = flag.String("heartbeat", "bin/heartbeat", "the heartbeat `binary`")
	serfPath  = flag.String("serf", "", "a Serf `binary`, for comparison")
	oldPath   = flag.String("old", "", "the `binary` of an earlier release, for comparison")
	nodes     = flag.Int("nodes", 150, "number of agents")
	runs      = flag.Int("runs", 3, "number of runs of heartbeat, each on a new cluster")
	peerRuns  = flag.Int("peer-runs", 1, "number of runs of -serf and of -old")
	gap       = flag.Duration("gap", 80*time.Millisecond, "time between two starts; 250ms leaves two cores CPU to spare")
	saveState = flag.Bool("state", false, "give Serf a snapshot, and an earlier build a data directory; this build has one by default")
	phaseList = flag.String("phases", "blip,flap,stop,restart,split,heal,die,fullstop", `the phases that follow start and a first idle phase:
start   nothing further; with only start and rolling, there is no idle phase
rolling five agents restart gracefully, one after the other
blip    a zone is cut off for 3 s
flap    a zone is cut off for 2 s and reconnected for 3 s, four times
stop    all agents are paused for 12 s
restart all agents are killed, and start again with their saved state
split   a zone is cut off for 45 s
heal    it is reconnected; follows every split, even if it is not named
die     the hosts of a zone lose power; must be last
retag   like split, but one agent changes a tag after 10 s
noudp   only TCP passes between the zones, and one host loses power after 15 s; must be last
bridge  two zones are apart for 45 s, but both reach the third
idle    no fault for 20 s
subnet  five agents lose the other hosts of their subnet; runs once, on its own cluster
fullstop  up to 100 agents with data directories stop together, and 95% return; on its own cluster
`)
	steady = flag.Duration("steady", 10*time.Second,
		"end a phase early when all views have been right for this long; 0 gives every phase its full length")
	starved = flag.Bool("starved", false,
		"apply the targets for more agents than the machine can serve: views recover, with at most 20 wrong verdicts")
	lost       = flag.Int("lost", 240, "number of hosts that vanish in the phase subnet")
	settle     = flag.Duration("settle", 40*time.Second, "time for a new cluster to become idle")
	agentFlags = flag.String("flags", "", "further flags for heartbeat agents, such as '--set detector=memberlist'")
	logs       = flag.String("logs", "", "keep the agents' logs in this new `directory`")
	calibrate  = flag.Bool("calibrate", false, "only measure an agent's CPU time per packet, byte and connection")
)

// insideVariable is set in the sandbox.
const insideVariable = "OVERLOAD_INSIDE"

func main() {
	flag.Parse()
	phases := strings.Split(strings.ReplaceAll(*phaseList, " ", ""), ",")
	planned, err := plan(phases)
	if err := cmp.Or(err, checkFlags()); err != nil {
		fmt.Fprintln(os.Stderr, "overload:", err)
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	var code int
	if os.Getenv(insideVariable) == "" {
		code, err = rig.RunSandbox(ctx, insideVariable+"=1", os.Args[1:]...)
	} else {
		err = measure(ctx, planned, phases)
	}
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "overload:", err)
		code = 1
	}
	os.Exit(code)
}

func checkFlags() error {
	switch {
	case flag.NArg() > 0:
		return fmt.Errorf("unexpected argument %q: select phases with -phases", flag.Arg(0))
	case *nodes < zones || *nodes > zones*maxHosts:
		return fmt.Errorf("-nodes must be from %d to %d", zones, zones*maxHosts)
	case *lost < 1 || *lost > maxHosts:
		return fmt.Errorf("-lost must be from 1 to %d", maxHosts)
	case *runs < 1 || *peerRuns < 1:
		return errors.New("-runs and -peer-runs must be positive")
	case *settle < time.Second:
		return errors.New("-settle must be at least 1s")
	case *steady < 0 || *gap < 0:
		return errors.New("-steady and -gap must not be negative")
	}
	needed := []string{*program, "ip", "nft"}
	for _, peer := range []string{*serfPath, *oldPath} {
		if peer != "" {
			needed = append(needed, peer)
		}
	}
	for _, name := range needed {
		if _, err := exec.LookPath(name); err != nil {
			return fmt.Errorf("%w: build or install it first", err)
		}
	}
	return nil
}

func measure(ctx context.Context, planned []phase, names []string) error {
	if err := rig.EnterSandbox(); err != nil {
		return err
	}
	if *logs != "" {
		if err := os.Mkdir(*logs, 0o700); err != nil {
			return fmt.Errorf("-logs needs a new directory: %w", err)
		}
	}
	if err := writeKeyring(); err != nil {
		return err
	}
	if *calibrate {
		return measureCosts(ctx)
	}
	err := runInZones(ctx, planned, names)
	if slices.Contains(names, "subnet") && ctx.Err() == nil {
		err = errors.Join(err, loseSubnet(ctx))
	}
	if err == nil && ctx.Err() == nil {
		fmt.Println("heartbeat met all targets of these phases.")
	}
	return errors.Join(err, ctx.Err())
}

// runInZones runs the phases whose hosts are in three zones.
func runInZones(ctx context.Context, planned []phase, names []string) (missed error) {
	fleets := len(planned) > 0 || slices.Contains(names, "start")
	stops := slices.Contains(names, "fullstop")
	if !fleets && !stops {
		return nil
	}
	hosts, err := buildZones(*nodes)
	if err != nil {
		return err
	}
	if fleets {
		missed = compareFleets(ctx, hosts, planned)
	}
	if stops && ctx.Err() == nil {
		missed = errors.Join(missed, fullStops(ctx, hosts))
	}
	return missed
}

// compareFleets runs the phases with each program, and returns the targets that heartbeat missed.
func compareFleets(ctx context.Context, hosts []*host, planned []phase) error {
	if slices.ContainsFunc(planned, func(p phase) bool { return !isJoin(p.name) }) {
		planned = slices.Insert(planned, 0, idle)
	}
	planned = slices.Insert(planned, 0, phase{name: "start", length: *settle})
	printHeader()
	toBeat := recordedSerf(*nodes, planned)
	all := map[string][]row{}
	var own [][]row
	for run := range max(*runs, *peerRuns) { // the programs take turns, because a machine's speed drifts
		for _, p := range programsOf(run) {
			rows, err := runFleet(ctx, fmt.Sprint(p.name, "-", run+1), p.software, hosts, planned)
			if err != nil {
				return err
			}
			all[p.name] = append(all[p.name], rows...)
			switch p.name {
			case "serf":
				toBeat = scoreOf(rows)
			case "heartbeat":
				own = append(own, rows)
			}
		}
	}
	printMedians(all, planned)
	if toBeat.dieBytes == 0 && planned[len(planned)-1].name == "die" {
		defer fmt.Println("The bytes of the phase die were not judged: at this size, that needs -serf.")
	}
	var missed error
	for run, rows := range own {
		found := misses(rows, toBeat)
		if *starved {
			found = starvedMisses(rows)
		}
		for _, miss := range found {
			missed = errors.Join(missed, fmt.Errorf("heartbeat-%d: %s", run+1, miss))
		}
	}
	return errors.Join(missed, judgeJoins(all, *gap >= spareGap))
}

type namedSoftware struct {
	name string
	software
}

// programsOf returns the programs that take part in that run, which counts from 0.
func programsOf(run int) (programs []namedSoftware) {
	if *serfPath != "" && run < *peerRuns {
		programs = append(programs, namedSoftware{"serf", serf})
	}
	if *oldPath != "" && run < *peerRuns {
		programs = append(programs, namedSoftware{"old", heartbeat(*oldPath)})
	}
	if run < *runs {
		programs = append(programs, namedSoftware{"heartbeat", heartbeat(*program)})
	}
	return programs
}
