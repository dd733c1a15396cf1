// Command seedtest makes virtual-time tests replay. scripts/test.sh passes it to `go test -exec`, for test binaries
// that are built with simulator/cmd/overlay.
//
// Each virtual-time test gets a seeded process of its own. Its result then depends neither on other tests nor on the
// machine's load, and the command that a failure prints repeats it. The other tests share one ordinary process.
//
//	seedtest [-seed N | -explore TIME] BINARY [TEST_FLAGS...]
//	seedtest -packages DIR...
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"time"
)

var (
	seed       = flag.Uint64("seed", 1, "the seed of every virtual-time test")
	exploreFor = flag.Duration("explore", 0, "run only the virtual-time tests, with new seeds, for this `time`")
	packages   = flag.Bool("packages", false, "print those of the given directories that have virtual-time tests")
)

func main() {
	flag.Parse()
	command := test
	if *packages {
		command = printPackages
	}
	if err := command(flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "seedtest:", err)
		os.Exit(1)
	}
}

func printPackages(dirs []string) error {
	for _, dir := range dirs {
		tests, err := virtualTests(dir)
		if err != nil {
			return err
		}
		if len(tests) > 0 {
			fmt.Println(dir)
		}
	}
	return nil
}

func test(command []string) error {
	if len(command) == 0 {
		return errors.New("no test binary was given; use `make test`, `make replay` or `make explore`")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGQUIT)
	defer stop()
	b, err := openBinary(command[0], command[1:])
	if err != nil {
		return err
	}
	if *exploreFor > 0 {
		explore(ctx, b, time.Now().Add(*exploreFor))
	} else {
		runOnce(ctx, b, *seed)
	}
	return errors.Join(b.result(), ctx.Err())
}

func runOnce(ctx context.Context, b *binary, seed uint64) {
	var wg sync.WaitGroup
	wg.Go(func() { b.runInRealTime(ctx) })
	workers := max(1, runtime.GOMAXPROCS(0)/2) // other packages run at the same time
	inParallel(workers, b.virtual, func(test string) { b.runSeeded(ctx, test, seed) })
	wg.Wait()
}

// explore starts tests until the deadline. A test that has failed is not run again.
func explore(ctx context.Context, b *binary, deadline time.Time) {
	hasTime := func() bool { return time.Now().Before(deadline) && ctx.Err() == nil }
	for tests := slices.Clone(b.virtual); len(tests) > 0 && hasTime(); tests = slices.DeleteFunc(tests, b.hasFailed) {
		rand.Shuffle(len(tests), func(i, j int) { tests[i], tests[j] = tests[j], tests[i] }) // a round may not finish
		inParallel(runtime.GOMAXPROCS(0), tests, func(test string) {
			if hasTime() {
				b.runSeeded(ctx, test, uint64(rand.Uint32()))
			}
		})
	}
	fmt.Printf("%d runs of %d tests\n", b.runs, len(b.virtual))
}

func inParallel(workers int, tests []string, run func(test string)) {
	var wg sync.WaitGroup
	busy := make(chan struct{}, workers)
	for _, test := range tests {
		busy <- struct{}{}
		wg.Go(func() {
			run(test)
			<-busy
		})
	}
	wg.Wait()
}
