//go:build linux

// Bench-sessions measures sessions on three agents with data directories, beside Redis with two replicas: once with
// its defaults, and once at equal durability. CPU time is that of all three servers. It exits 1 if a target is missed.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"
	"time"
	"uuid"

	"heartbeat/gossip/httpapi"
)

var (
	program = flag.String("heartbeat", "bin/heartbeat", "the `binary` to measure")
	old     = flag.String("old", "", "a `binary` without the release queue, to compare releases with (default: one process per release of -heartbeat)")
	against = flag.String("against", "", "the `binary` of an earlier release, to compare with; its keepalives may be at most 10% faster")
	count   = flag.Int("sessions", 100_000, "sessions in the comparison with Redis; growth is measured up to ten times as many")
	rounds  = flag.Int("rounds", 3, "rounds of each comparison; the median is shown")
	only    = flag.Bool("compare", false, "run only the comparison, without the cost of releases and the growth")
)

const (
	note       = "room 7, seat 12"
	ttl        = time.Hour
	keepalives = 5 // per session
)

// interrupted ends the servers with the benchmark.
var interrupted context.Context

var missed bool

func main() {
	log.SetFlags(0)
	if flag.Parse(); *count < 100 || *count > 100_000 || *rounds < 1 {
		log.Fatal("-sessions must be 100 to 100000, and -rounds positive")
	}
	var stop context.CancelFunc
	interrupted, stop = signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	parts := []func() error{compare, releases, growth}
	if *only {
		parts = parts[:1]
	}
	for _, part := range parts {
		if err := part(); err != nil {
			log.Fatal(err)
		}
	}
	if missed {
		log.Fatal("a target was missed")
	}
}

func verdict(met bool) string {
	if met {
		return "met"
	}
	missed = true
	return "MISSED"
}

func uuids(n int) []string {
	ids := make([]string, n)
	for i := range ids {
		ids[i] = uuid.New().String()
	}
	return ids
}

// releaseCost is the CPU time of the agents, the releaser and its program from expiry to release, per session.
func releaseCost(binary string, n int, args ...string) (time.Duration, error) {
	a, err := startAgents(binary)
	defer a.stop()
	if err != nil {
		return 0, err
	}
	watch := []string{"--address", a.clients[0].Address(), "sessions", "watch", "--remember", filepath.Join(a.Dir, "position"), "--release"}
	err = a.Start("releaser", slices.Concat([]string{binary}, watch, args)...)
	if err != nil {
		return 0, err
	}
	const ttl = 6 * time.Second
	began := time.Now()
	if err := errors.Join(a.open(uuids(n), ttl), a.replicated()); err != nil {
		return 0, err
	}
	if time.Since(began) > ttl {
		return 0, fmt.Errorf("opening %d sessions took longer than their TTL; the machine is too busy", n)
	}
	cpu, err := a.measure(func() error {
		return a.awaitLog("releaser", "released here", n)
	})
	return cpu / time.Duration(n), err
}

func releases() error {
	streamed, err := releaseCost(*program, *count/5, "--stream", "--", "cat")
	if err != nil {
		return err
	}
	name, binary := "one process each, old binary", *old
	if binary == "" {
		name, binary = "one process each", *program
	}
	each, err := releaseCost(binary, *count/50, "--", "true")
	if err != nil {
		return err
	}
	ratio := float64(streamed) / float64(each)
	fmt.Printf("\nCPU time per release, with the releaser\nstreamed: %v; %s: %v; ratio %.3f, target 0.1 %s\n",
		streamed.Round(100*time.Nanosecond), name, each.Round(time.Microsecond), ratio, verdict(ratio <= 0.1))
	return nil
}

// scale has the costs of one size, per session.
type scale struct {
	cpu, wall, restart   time.Duration
	peak, restored, disk int64
}

func measureScale(n int) (s scale, err error) {
	a, err := startAgents(*program)
	defer a.stop()
	if err != nil {
		return s, err
	}
	ids, idle := uuids(n), a.memory("n1")
	s.cpu, err = a.measure(func() error {
		defer func(began time.Time) { s.wall = time.Since(began) }(time.Now())
		return a.open(ids, ttl)
	})
	if err == nil {
		err = a.keepAlive(ids)
	}
	if err != nil {
		return s, err
	}
	s.peak = a.memory("n1") - idle
	if info, err := os.Stat(filepath.Join(a.Dir, "n1", "sessions.db")); err == nil {
		s.disk = info.Size()
	}
	began := time.Now()
	if err := a.restartOwner(); err != nil {
		return s, err
	}
	s.restart = time.Since(began)
	if err := a.replicated(); err != nil {
		return s, err
	}
	unknown, err := a.clients[0].BeatSessions(interrupted, httpapi.SessionBeats{IDs: ids})
	if err == nil && len(unknown) > 0 {
		err = fmt.Errorf("%d of %d sessions were not restored", len(unknown), n)
	}
	s.restored = a.memory("n1") - idle
	d, b := time.Duration(n), int64(n)
	return scale{s.cpu / d, s.wall / d, s.restart / d, s.peak / b, s.restored / b, s.disk / b}, err
}

// growthRound is one measurement of both sizes.
type growthRound [2]scale

func (g growthRound) ratio() float64 { return float64(g[1].cpu) / float64(g[0].cpu) }

func growth() (err error) {
	counts := [2]int{*count, 10 * *count}
	all := make([]growthRound, *rounds)
	for round := range all {
		for i, n := range counts {
			if all[round][i], err = measureScale(n); err != nil {
				return err
			}
		}
	}
	slices.SortFunc(all, func(a, b growthRound) int { return cmp.Compare(a.ratio(), b.ratio()) })
	median := all[(*rounds-1)/2]
	fmt.Println("\nPer session. Memory is the owner's peak resident size above idle, in bytes")
	fmt.Println("sessions  CPU to open  wall to open  restart  memory  after restart  disk")
	for i, s := range median {
		fmt.Printf("%8d  %11v  %12v  %7v  %6d  %13d  %4d\n", counts[i], s.cpu, s.wall, s.restart, s.peak, s.restored, s.disk)
	}
	fmt.Printf("CPU per session grows by a factor of %.2f (%.2f-%.2f), target 3 %s\n",
		median.ratio(), all[0].ratio(), all[*rounds-1].ratio(), verdict(median.ratio() <= 3))
	const target = 2000 // twice the published figure
	for i, n := range counts {
		var peaks []int64
		for _, round := range all {
			peaks = append(peaks, max(round[i].peak, round[i].restored))
		}
		slices.Sort(peaks)
		peak := peaks[(*rounds-1)/2]
		fmt.Printf("memory with %d sessions is %d (%d-%d), target %d %s\n",
			n, peak, peaks[0], peaks[*rounds-1], target, verdict(peak <= target))
	}
	return nil
}
