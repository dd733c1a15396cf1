//go:build linux

package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Key names the run in all of these.
const (
	kindJobDue   = "job-due"   // the run is about to be invoked on all hosts; Value is the exit code of its command
	kindJobStart = "job-start" // its command was executed on Host. The event has no time
	kindJobExit  = "job-exit"  // its `lead run` on Host exited with the code Value and the output Text
	kindJobOver  = "job-over"  // all its invocations have exited
)

// jobKeep lets a host try for 15 s, which covers the 10 s after which a voter retries a failed disk.
const jobKeep = 30 * time.Second

// jobScript records the start before it does anything else. A Go program could be killed while it is still loading.
const jobScript = `printf '\036{"kind":"` + kindJobStart + `","host":"%s","key":"%s"}\n' "$1" "$2" >>"$3"; sleep "$4"; exit "$5"`

// The voters remember 33 runs of a lead. These bounds keep every invocation of a named run within that memory.
const (
	jobEvery    = 3 * time.Second
	jobTimeout  = 30 * time.Second
	repeatsBack = 5
)

// jobsWorkload invokes jobs on all hosts, as cron would: one with --run, and one with the crontab line of
// docs/features/lead.md. Every fifth run fails. Before an aimed fault, a third job starts on the victim, so that the
// fault interrupts it.
func jobsWorkload() *workload {
	longRuns := 0
	return &workload{
		name: "jobs",
		start: func(c *cluster) {
			c.needVoters()
			go invokeNamedJobs(c.hosts, c.history)
		},
		recovered:     jobRuns,
		recoveryLimit: 3**lease + 20*time.Second,
		progress: func(o outage) (bool, error) {
			_, err := jobRuns(nil, o.events)
			return o.quorum, err
		},
		progressLimit: 3**lease + 20*time.Second,
		invariants:    checkJobs,
		exercised:     func(h history) bool { return changesHost(h, func(e event) bool { return e.Kind == kindJobStart }) },
		exercise:      "all jobs ran on one host",
		lease:         jobLease(),
		targets: func(h history) (hosts []string) {
			if starts := h.of(kindJobStart); len(starts) > 0 {
				hosts = append(hosts, starts[len(starts)-1].Host)
			}
			return hosts
		},
		gather: func(c *cluster, victim *host) {
			longRuns++
			j := newJob(longJob, longRuns, "--run", fmt.Sprint(longRuns))
			j.takes = 4*time.Second + 3*jobLease() // longer than it takes to move the other leads
			record(event{Kind: kindJobDue, Key: j.run, Value: j.code})
			go j.invoke(victim)
			poll(10*time.Second, func() bool { return c.history.read().last(kindJobStart, j.run).Kind != "" })
			for i, h := range c.hosts { // while it runs, when its lease has expired, and after the fault
				if h != victim {
					time.AfterFunc(time.Duration(i%5)*j.takes/2, func() { j.repeat(h) })
				}
			}
		},
	}
}

func jobLease() time.Duration { return min(*lease, 3*time.Second) }

// job is one run of a job.
type job struct {
	lead, run string
	flags     []string
	takes     time.Duration
	code      uint64
}

const (
	namedJob = "named"
	longJob  = "long"
)

// jobsSucceed is set during a quiet round, because a failed run is a problem that status must report.
var jobsSucceed atomic.Bool

// exitCodes remembers each run's code, so that a repeated invocation has the same command.
var exitCodes sync.Map

func newJob(lead string, n int, flags ...string) job {
	run, code := fmt.Sprint(lead, "-", n), uint64(0)
	if n%5 == 0 && !jobsSucceed.Load() {
		code = 3
	}
	first, _ := exitCodes.LoadOrStore(run, code)
	return job{lead, run, flags, time.Duration(n%9) * 100 * time.Millisecond, first.(uint64)}
}

func (j job) invoke(h *host) {
	output, exit := j.execute(h)
	record(event{Kind: kindJobExit, Host: h.name, Key: j.run, Value: uint64(exit), Text: output})
}

// repeat is a further invocation. Its exit code is not recorded, because the checker attributes one to each host.
func (j job) repeat(h *host) { j.execute(h) }

func (j job) execute(h *host) (output string, exit uint8) {
	limit := jobTimeout
	if strings.HasPrefix(j.lead, unnamedJob) {
		limit += jobKeep
	}
	return h.runFor(limit, slices.Concat([]string{h.program, "lead", "run", j.lead, "--lease", jobLease().String()}, j.flags,
		[]string{"--", "sh", "-c", jobScript, "job", h.name, j.run, historyFile().Name(), fmt.Sprint(j.takes.Seconds()), fmt.Sprint(j.code)})...)
}

// invokeOn invokes the run on hosts whose clocks differ a little, calls done as each exits, and waits for all.
func (j job) invokeOn(hosts []*host, done func(*host)) {
	record(event{Kind: kindJobDue, Key: j.run, Value: j.code})
	var invocations sync.WaitGroup
	for _, h := range hosts {
		invocations.Go(func() {
			time.Sleep(rand.N(time.Second))
			j.invoke(h)
			done(h)
		})
	}
	invocations.Wait()
	record(event{Kind: kindJobOver, Key: j.run})
}

// invokeNamedJobs leaves out a host whose previous invocation has not exited, so that it does not hold up the others.
// After each run, one host asks for an earlier run again.
func invokeNamedJobs(hosts []*host, reader *historyReader) {
	busy, unnamed := make([]atomic.Bool, len(hosts)), false
	named := func(n int) job { return newJob(namedJob, n, "--run", fmt.Sprint(n), "--overdue", "45s") }
	for n := 1; ; time.Sleep(jobEvery) {
		idle := slices.DeleteFunc(slices.Clone(hosts), func(h *host) bool { return h.gone.Load() || busy[h.index].Swap(true) })
		if len(idle) == 0 {
			continue
		}
		go named(n).invokeOn(idle, func(h *host) { busy[h.index].Store(false) })
		if n > 1 {
			// That run's own invocation on an idle host has exited, so only one can be the one that executes it.
			go named(n - 1 - rand.N(min(n-1, repeatsBack))).repeat(idle[rand.N(len(idle))])
		}
		n++
		// The first election takes a lease of the cluster, which can exceed jobKeep.
		if !unnamed && len(reader.read().of(kindJobStart)) > 0 {
			unnamed = true
			go invokeUnnamedJobs(hosts, reader)
		}
	}
}

// unnamedJob begins the names of the leads that use --keep, which is measured on the voters' wall clocks. A wrong clock
// can leave a record that covers the next half hour, so the name changes whenever a clock has been set.
const unnamedJob = "unnamed"

func invokeUnnamedJobs(hosts []*host, reader *historyReader) {
	for n := 1; ; n++ {
		lead := fmt.Sprint(unnamedJob, len(reader.read().of(kindClock))%50) // the voters keep 100 records
		newJob(lead, n, "--keep", jobKeep.String()).invokeOn(hosts, func(*host) {})
		time.Sleep(jobKeep + jobLease() + time.Second) // an earlier invocation could belong to the same run
	}
}

// jobRuns returns when a run was due that then started and ended on its host.
func jobRuns(_ []string, period history) (time.Duration, error) {
	starts, exits := period.of(kindJobStart), period.of(kindJobExit)
	for _, due := range period.of(kindJobDue) {
		host := starts.last(kindJobStart, due.Key).Host
		if slices.ContainsFunc(exits, func(e event) bool { return e.Key == due.Key && e.Host == host && e.Value == due.Value }) {
			return due.At, nil
		}
	}
	return 0, errors.New("no run was due, started and ended")
}

// withoutSkewedRuns drops the unnamed runs that overlap a wrong clock, which guarantees.md exempts.
func withoutSkewedRuns(h history) (kept history) {
	skews, exempt := h.skews(), map[string]bool{}
	for _, e := range h {
		switch e.Kind {
		case kindJobDue:
			exempt[e.Key] = strings.HasPrefix(e.Key, unnamedJob) && skewedBetween(skews, e.At, e.At+jobTimeout+jobKeep)
			fallthrough
		case kindJobStart, kindJobExit, kindJobOver, kindFault, kindHealed:
			if !exempt[e.Key] {
				kept = append(kept, e)
			}
		}
	}
	return kept
}

func checkJobs(h history, f *findings) {
	h = withoutSkewedRuns(h)
	starts, fails := map[string][]string{}, map[string]bool{}
	for _, e := range h.of(kindJobStart) {
		if starts[e.Key] = append(starts[e.Key], e.Host); len(starts[e.Key]) == 2 {
			f.violation("%s ran twice, on %s", e.Key, strings.Join(starts[e.Key], " and "))
		}
	}
	var calm bool
	var runs, missed int
	undisturbed := map[string]bool{}
	for _, e := range h {
		switch started := len(starts[e.Key]) > 0; {
		case e.Kind == kindHealed:
			calm = true
		case e.Kind == kindFault:
			calm = false
			clear(undisturbed)
		case e.Kind == kindJobDue:
			undisturbed[e.Key], fails[e.Key] = calm, e.Value != 0
		case e.Kind == kindJobExit && e.Value == 0 && !started:
			f.violation("%s never started, but %s exited 0: %s", e.Key, e.Host, e.Text)
		case e.Kind == kindJobExit && e.Value == 0 && fails[e.Key] && slices.Contains(starts[e.Key], e.Host):
			f.violation("%s failed on %s, which exited 0: %s", e.Key, e.Host, e.Text)
		case e.Kind == kindJobOver && !started && undisturbed[e.Key]:
			f.violation("%s did not start although no fault was in effect", e.Key)
		case e.Kind == kindJobOver:
			if runs++; !started {
				missed++
			}
		}
	}
	f.note("%d runs, of which %d did not start during a fault", runs, missed)
}
