//go:build linux

// Takeovers measures the failover of a virtual IP: how often two hosts have the address at once, and how long it is
// unreachable. Each host is a network namespace with a server that responds with its name, and either an agent with
// `lead run`, or keepalived.
//
// By default it compares the failover times of both in one run (compare.go). With -with, it tests one of them under
// more kinds of faults (faults.go).
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"heartbeat/scripts/internal/rig"
)

var (
	program  = flag.String("heartbeat", "bin/heartbeat", "the program")
	trials   = flag.Int("trials", 20, "power losses for each setup; the other faults get half as many trials")
	lossTime = flag.Duration("loss", 10*time.Minute, "time under packet loss for each setup, split between two networks")
	only     = flag.String("only", "", "run only the rows whose fault and setup match this `regexp`")
	with     = flag.String("with", "", "instead of comparing, look for a split brain with heartbeat or keepalived")
	lease    = flag.Duration("lease", 10*time.Second, "with -with: the lease; most faults last 2.5 times as long")
	rounds   = flag.Int("rounds", 1, "with -with: how often each network has each kind of fault")
	networks = flag.Int("networks", 4, "with -with: how many networks of three hosts run at the same time")
	logs     = flag.String("logs", "", "keep all logs and answers in this new directory; without it they are kept when something is wrong")
	serve    = flag.String("serve", "", "be the server of the machine with this name")
)

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var err error
	switch {
	case *serve != "":
		stop() // SIGTERM ends it, as it does most servers
		err = answer(*serve)
	case os.Getuid() != 0:
		err = errors.New("this needs root, for network namespaces: sudo make takeovers")
	case *trials < 1:
		err = errors.New("-trials must be positive")
	case *with != "" && *with != "heartbeat" && *with != "keepalived", flag.NArg() > 0:
		err = fmt.Errorf("-with is heartbeat or keepalived, not %s", strings.Join(append([]string{*with}, flag.Args()...), " "))
	case os.Getenv(insideVariable) != "":
		err = measure(ctx)
	default:
		err = enclose(ctx)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "takeovers:", err)
		os.Exit(1)
	}
}

// insideVariable is set in the sandbox.
const insideVariable = "TAKEOVERS_INSIDE"

// enclose runs this program again in a sandbox. After Ctrl-C, it prints what it has measured.
func enclose(ctx context.Context) error {
	path, err := filepath.Abs(*program)
	if err != nil {
		return err
	}
	code, err := rig.RunSandbox(ctx, insideVariable+"=1", append(os.Args[1:], "-heartbeat", path)...)
	if err == nil && code != 0 {
		os.Exit(1) // it has said why
	}
	return err
}

// measure has faults in all networks, and prints the table.
func measure(ctx context.Context) error {
	if err := rig.EnterSandbox(); err != nil {
		return err
	}
	dir, err := *logs, error(nil)
	if dir == "" {
		dir, err = os.MkdirTemp("", "heartbeat-takeovers")
	} else {
		err = os.Mkdir(dir, 0o700)
	}
	if err != nil {
		return err
	}
	if *with == "" {
		err = compare(ctx, os.Stdout, dir)
	} else {
		err = survey(ctx, dir)
	}
	if err != nil {
		return fmt.Errorf("%w; the logs are in %s", err, dir)
	}
	if *logs != "" {
		return nil
	}
	return os.RemoveAll(dir)
}

// survey has every fault in all networks.
func survey(ctx context.Context, dir string) error {
	var (
		all     sync.WaitGroup
		mu      sync.Mutex
		results = map[string][]result{}
		failed  error
		two     bool
	)
	for number := range *networks {
		all.Go(func() {
			err := play(ctx, number, filepath.Join(dir, fmt.Sprint("network", number)), func(kind string, r result) {
				mu.Lock()
				defer mu.Unlock()
				results[kind] = append(results[kind], r)
				two = two || r.two
			})
			mu.Lock()
			defer mu.Unlock()
			failed = errors.Join(failed, err)
		})
	}
	all.Wait()
	printTable(os.Stdout, results)
	if ctx.Err() != nil {
		failed = nil
	}
	if two && *with == "heartbeat" {
		return errors.Join(failed, errors.New("two hosts had the address"))
	}
	return failed
}

// play has each fault in one network, in another order than in the next.
func play(ctx context.Context, number int, dir string, done func(kind string, r result)) error {
	s, err := newSite(ctx, number, dir, setup{keepalived: *with == "keepalived", lease: *lease})
	if err != nil {
		return fmt.Errorf("network %d: %w", number, err)
	}
	for i := range *rounds * len(faults) {
		f := faults[(i+number)%len(faults)]
		r, err := s.suffer(ctx, f)
		if err == nil || r.two { // which counts whatever has gone wrong since
			done(f.name, r)
		}
		if err != nil {
			return fmt.Errorf("network %d, after its holder %s: %w", number, f.name, err)
		}
	}
	return nil
}
