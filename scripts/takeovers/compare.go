//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"sync"
	"text/tabwriter"
	"time"

	"heartbeat/scripts/internal/rig"
)

// The setups that are compared. Each of heartbeat's has the smallest lease for its purpose.
var (
	vrrp     = setup{name: "keepalived", keepalived: true}
	command  = setup{name: "command, 1 s lease", lease: time.Second, command: true}
	vip      = setup{name: "virtual IP, 3 s lease", lease: 3 * time.Second}
	vipApart = setup{name: "virtual IP, 3 s lease, voters on a second interface", lease: 3 * time.Second, second: true}
)

// experiment is one row of the comparison. Its trials are spread over networks that run at the same time.
type experiment struct {
	fault            string
	setup            setup
	trial            func(context.Context, *site) (result, error)
	trials, networks int

	// The target, if there is one.
	ratio  float64       // of the median outage to keepalived's after a power loss
	within time.Duration // the longest outage
	stays  bool          // no failover

	results []result
}

func experiments() []*experiment {
	const power, cable, raft = "power loss", "pulled cable", "Raft leader loses power"
	few, loss := (*trials+1)/2, fmt.Sprintf("5%% loss for %v", *lossTime/2)
	return []*experiment{
		{fault: power, setup: vrrp, trial: powerLoss, trials: *trials, networks: 1},
		{fault: power, setup: command, trial: powerLoss, trials: *trials, networks: 1, ratio: 0.6},
		{fault: power, setup: vip, trial: powerLoss, trials: *trials, networks: 1, ratio: 1.7},
		{fault: cable, setup: vrrp, trial: pulledCable, trials: few, networks: 1},
		{fault: cable, setup: vip, trial: pulledCable, trials: few, networks: 1, within: vip.lease + time.Second},
		{fault: cable, setup: vipApart, trial: pulledCable, trials: few, networks: 1, within: time.Second},
		{fault: raft, setup: command, trial: raftLeaderDies, trials: few, networks: 1, stays: true},
		{fault: raft, setup: vip, trial: raftLeaderDies, trials: few, networks: 1, stays: true},
		{fault: loss, setup: command, trial: packetLoss, trials: 2, networks: 2, stays: true},
		{fault: loss, setup: vip, trial: packetLoss, trials: 2, networks: 2, stays: true},
	}
}

// compare runs all experiments, and fails unless each has met its target.
func compare(ctx context.Context, to io.Writer, dir string) (failed error) {
	var running sync.WaitGroup
	var mu sync.Mutex
	wanted, err := regexp.Compile(*only)
	if err != nil {
		return err
	}
	all, count := experiments(), 0
	all = slices.DeleteFunc(all, func(e *experiment) bool { return !wanted.MatchString(e.fault + " " + e.setup.name) })
	if len(all) == 0 {
		return fmt.Errorf("-only %q matches no row", *only)
	}
	if slices.ContainsFunc(all, func(e *experiment) bool { return e.ratio > 0 }) && !all[0].setup.keepalived {
		all = append(experiments()[:1], all...)
	}
	// Busy cores would be measured instead of the product, so only one experiment runs per core.
	turns := make(chan struct{}, runtime.GOMAXPROCS(0))
	for _, e := range all {
		first := count
		count += e.networks
		turns <- struct{}{}
		if ctx.Err() != nil { // after Ctrl-C, only a few seconds remain to print the table
			break
		}
		running.Go(func() {
			defer func() { <-turns }()
			var networks sync.WaitGroup
			for number := first; number < first+e.networks; number++ {
				networks.Go(func() {
					results, err := e.run(ctx, number, filepath.Join(dir, fmt.Sprint("network", number)))
					mu.Lock()
					defer mu.Unlock()
					if e.results = append(e.results, results...); err != nil {
						failed = errors.Join(failed, fmt.Errorf("network %d (%s; %s): %w", number, e.fault, e.setup.name, err))
					}
				})
			}
			networks.Wait()
		})
	}
	running.Wait()
	return errors.Join(failed, printComparison(to, all))
}

func (e *experiment) run(ctx context.Context, number int, dir string) (results []result, err error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	s, err := newSite(ctx, number, dir, e.setup)
	if s != nil {
		defer func() { // or they would slow down the other networks
			for _, m := range s.machines {
				err = errors.Join(err, m.kill(0))
			}
		}()
	}
	if err != nil {
		return nil, err
	}
	for range e.trials / e.networks {
		// Without this, the fault would always come at the same point between two renewals or advertisements.
		if err := rig.Sleep(ctx, rand.N(time.Second)); err != nil {
			return results, err
		}
		r, err := e.trial(ctx, s)
		if err == nil {
			err = s.settle(ctx)
		}
		if err != nil {
			return results, err
		}
		r.two, r.lasted = s.watch.both()
		results = append(results, r)
	}
	return results, nil
}

func powerLoss(ctx context.Context, s *site) (result, error) {
	m := s.holder
	return s.failover(ctx, func() error { return s.powerOff(m) }, func() error { return s.powerOn(m) })
}

func pulledCable(ctx context.Context, s *site) (result, error) {
	m := s.holder
	return s.failover(ctx, func() error { return m.cable("down") }, func() error { return m.cable("up") })
}

// failover measures the client's outage from a fault until another machine has answered for a second.
func (s *site) failover(ctx context.Context, begin, end func() error) (r result, err error) {
	former := s.holder.name
	s.watch.begin(former)
	s.watch.says("fault on " + former)
	if err := begin(); err != nil {
		return r, err
	}
	for deadline := time.Now().Add(30 * time.Second); !r.taken; {
		if err := rig.Sleep(ctx, every); err != nil {
			return r, err
		}
		holder, _ := s.watch.now()
		if r.taken = holder != former; time.Now().After(deadline) {
			return r, errors.New("no failover within 30 s")
		}
	}
	err = rig.Sleep(ctx, time.Second)
	_, r.silence = s.watch.now()
	return r, errors.Join(err, end())
}

func raftLeaderDies(ctx context.Context, s *site) (result, error) {
	h := s.software.(*heartbeat)
	for range 10 {
		i := slices.IndexFunc(s.machines, func(m *machine) bool { return m.name == h.raftLeader() })
		if i >= 0 && s.machines[i] != s.holder {
			m := s.machines[i]
			return s.endure(ctx, 2*s.setup.lease+time.Second, func() error { return s.powerOff(m) }, func() error { return s.powerOn(m) })
		}
		_, _ = h.agents[0].MoveLead(ctx, lead, "") // the next round sees whether it has moved
		if err := s.settle(ctx); err != nil {
			return result{}, err
		}
	}
	return result{}, errors.New("cannot move the lead away from the Raft leader")
}

func packetLoss(ctx context.Context, s *site) (result, error) {
	ports := fmt.Sprintf("{%q, %q, %q}", s.machines[0].port, s.machines[1].port, s.machines[2].port)
	rule := fmt.Sprintf("iifname %s oifname %[1]s numgen random mod 100 < 5 drop\n", ports)
	return s.endure(ctx, *lossTime/2, func() error { return s.filter(rule) }, func() error { return s.mend(nil) })
}

// endure watches a fault that should change nothing. Even a restart on the same machine counts as a failover.
func (s *site) endure(ctx context.Context, d time.Duration, begin, end func() error) (r result, err error) {
	s.watch.begin(s.holder.name)
	s.watch.says("fault beside " + s.holder.name)
	before := s.starts()
	if err := errors.Join(begin(), rig.Sleep(ctx, d)); err != nil {
		return r, err
	}
	holder, silence := s.watch.now()
	r.taken, r.silence = holder != s.holder.name || s.starts() != before, silence
	return r, end()
}

func (e *experiment) outages() (median, longest time.Duration) {
	var all []time.Duration
	for _, r := range e.results {
		all = append(all, r.silence)
	}
	if slices.Sort(all); len(all) == 0 {
		return 0, 0
	}
	return (all[(len(all)-1)/2] + all[len(all)/2]) / 2, all[len(all)-1]
}

// printComparison prints the table. The first experiment is the reference for ratios.
func printComparison(to io.Writer, all []*experiment) (missed error) {
	table := tabwriter.NewWriter(to, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "FAULT\tSETUP\tTRIALS\tFAILOVERS\tSPLIT BRAIN\tOUTAGE: MEDIAN\tMAX\tTARGET\tRESULT")
	reference, _ := all[0].outages()
	for _, e := range all {
		var taken, two int
		for _, r := range e.results {
			if r.taken {
				taken++
			}
			if r.two {
				two++
			}
		}
		median, longest := e.outages()
		target, met := "", len(e.results) == e.trials && (two == 0 || e.setup.keepalived)
		switch ratio := median.Seconds() / reference.Seconds(); {
		case e.ratio > 0:
			target, met = fmt.Sprintf("%.2f of keepalived, at most %.1f", ratio, e.ratio), met && ratio <= e.ratio
		case e.within > 0:
			target, met = fmt.Sprint("max at most ", e.within), met && longest <= e.within
		case e.stays:
			target, met = "no failover", met && taken == 0
		}
		verdict := "ok"
		if !met {
			verdict, missed = "MISSED", errors.New("a target was missed")
		}
		fmt.Fprintf(table, "%s\t%s\t%d\t%d\t%d\t%.2f s\t%.2f s\t%s\t%s\n",
			e.fault, e.setup.name, len(e.results), taken, two, median.Seconds(), longest.Seconds(), target, verdict)
	}
	return errors.Join(table.Flush(), missed)
}
