//go:build linux

package main

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// store is what all compared systems offer. An operation returns when the system has acknowledged it.
type store interface {
	open(ids []string, ttl time.Duration) error
	keepAlive(ids []string) error
	// connect returns a client of its own, which opens one session per request.
	connect() (open func(id string) error, err error)
	measure(func() error) (cpu time.Duration, err error)
	stop()
}

// system is a column of the comparison.
type system struct {
	name  string
	start func() (store, error)
	// targets has, by workload, the least ratio of our operations per CPU second to this system's.
	targets map[string]float64
}

// workload is a row of the comparison. run returns the number of its operations.
type workload struct {
	name string
	run  func(s store, ids []string) (operations int, err error)
}

const (
	batchOpens      = "open, batches"
	batchKeepalives = "keepalive, batches"
	// clientTime is how long clients open sessions one by one.
	clientTime = 1500 * time.Millisecond
)

// workloads run in this order on the same servers. A reopen is an open of a session that is open.
var workloads = []workload{
	{batchOpens, openBatches},
	{batchKeepalives, renewBatches},
	{"reopen, batches", openBatches},
	{"open, 1 client", func(s store, _ []string) (int, error) { return openSingly(s, 1) }},
	{"open, 32 clients", func(s store, _ []string) (int, error) { return openSingly(s, 32) }},
}

func openBatches(s store, ids []string) (int, error) { return len(ids), s.open(ids, ttl) }

func renewBatches(s store, ids []string) (int, error) {
	for range keepalives {
		if err := s.keepAlive(ids); err != nil {
			return 0, err
		}
	}
	return keepalives * len(ids), nil
}

func openSingly(s store, clients int) (int, error) {
	var opened atomic.Int64
	var running sync.WaitGroup
	errs := make([]error, clients)
	end := time.Now().Add(clientTime)
	for i := range clients {
		running.Go(func() {
			open, err := s.connect()
			for err == nil && time.Now().Before(end) {
				err = open(uuids(1)[0])
				opened.Add(1)
			}
			errs[i] = err
		})
	}
	running.Wait()
	return int(opened.Load()), errors.Join(errs...)
}

// rates are the operations of one workload on one system, with a value for each round.
type rates struct{ perCPUSecond, perSecond []float64 }

// measureRound runs all workloads on new servers, and adds the results to column.
func measureRound(sys system, ids []string, column []rates) error {
	s, err := sys.start()
	defer s.stop()
	if err != nil {
		return err
	}
	for i, w := range workloads {
		var operations int
		var wall time.Duration
		cpu, err := s.measure(func() (err error) {
			began := time.Now()
			operations, err = w.run(s, ids)
			wall = time.Since(began)
			return err
		})
		if err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
		column[i].perCPUSecond = append(column[i].perCPUSecond, float64(operations)/cpu.Seconds())
		column[i].perSecond = append(column[i].perSecond, float64(operations)/wall.Seconds())
	}
	return nil
}

// compare prints our rates beside those of Redis and of an earlier release.
func compare() error {
	redisTargets := map[string]float64{batchOpens: 0.23, batchKeepalives: 2}
	systems := []system{
		{"heartbeat", func() (store, error) { return startAgents(*program) }, nil},
		{"redis always", func() (store, error) { return startRedis(true) }, redisTargets},
		{"redis defaults", func() (store, error) { return startRedis(false) }, nil},
	}
	if *against != "" { // its opens have no target, because releases up to 0.12.0 acknowledge them from memory
		start := func() (store, error) { return startAgents(*against) }
		systems = append(systems, system{"earlier", start, map[string]float64{batchKeepalives: 0.9}})
	}
	columns := make([][]rates, len(systems))
	for i := range columns {
		columns[i] = make([]rates, len(workloads))
	}
	for range *rounds {
		ids := uuids(*count)
		for i, sys := range systems {
			if err := measureRound(sys, ids, columns[i]); err != nil {
				return fmt.Errorf("%s: %w", sys.name, err)
			}
		}
	}
	fmt.Printf("Median (min-max) of %d rounds with %d sessions\n", *rounds, *count)
	printTable("Per second", systems, columns, func(r rates) []float64 { return r.perSecond })
	printTable("Per CPU second", systems, columns, func(r rates) []float64 { return r.perCPUSecond })
	fmt.Println()
	for i, sys := range systems {
		for row, w := range workloads {
			if target, found := sys.targets[w.name]; found {
				ratio := median(columns[0][row].perCPUSecond) / median(columns[i][row].perCPUSecond)
				fmt.Printf("%s: %.2f times %s per CPU second, target %.2f %s\n",
					w.name, ratio, sys.name, target, verdict(ratio >= target))
			}
		}
	}
	return nil
}

func printTable(title string, systems []system, columns [][]rates, values func(rates) []float64) {
	fmt.Printf("\n%-18s", title)
	for _, sys := range systems {
		fmt.Printf("  %25s", sys.name)
	}
	for row, w := range workloads {
		fmt.Printf("\n%-18s", w.name)
		for _, column := range columns {
			v := values(column[row])
			fmt.Printf("  %25s", fmt.Sprintf("%.0f (%.0f-%.0f)", median(v), slices.Min(v), slices.Max(v)))
		}
	}
	fmt.Println()
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[(len(values)-1)/2] }
