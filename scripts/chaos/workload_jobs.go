//go:build linux

package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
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

// jobsWorkload invokes two jobs on all hosts, as cron would: one with --run, back to back, and one with the crontab
// line of docs/lead.md. Every fifth run fails.
func jobsWorkload() *workload {
	return &workload{
		name: "jobs",
		start: func(c *cluster) {
			c.needVoters()
			go func() {
				for n := 1; ; n++ {
					invokeJob(c, "named", n, "--run", fmt.Sprint(n))
					if n == 1 { // the first election takes a lease of the cluster, which can exceed jobKeep
						go invokeUnnamedJobs(c)
					}
					time.Sleep(500 * time.Millisecond)
				}
			}()
		},
		recovered:     jobRuns,
		recoveryLimit: 3**lease + 20*time.Second,
		check:         checkJobs,
		targets: func(h history) (hosts []string) {
			if starts := h.of(kindJobStart); len(starts) > 0 {
				hosts = append(hosts, starts[len(starts)-1].Host)
			}
			return hosts
		},
	}
}

func jobLease() time.Duration { return min(*lease, 3*time.Second) }

func invokeUnnamedJobs(c *cluster) {
	for n := 1; ; n++ {
		invokeJob(c, "unnamed", n, "--keep", jobKeep.String())
		time.Sleep(jobKeep + jobLease() + time.Second) // an earlier invocation could belong to the same run
	}
}

// invokeJob invokes one run on all hosts, whose clocks differ a little, and waits for them.
func invokeJob(c *cluster, lead string, n int, flags ...string) {
	run, code := fmt.Sprint(lead, "-", n), []uint64{3, 0, 0, 0, 0}[n%5]
	record(event{Kind: kindJobDue, Key: run, Value: code})
	var hosts sync.WaitGroup
	for _, h := range c.hosts {
		hosts.Go(func() {
			time.Sleep(rand.N(time.Second))
			output, exit := h.run(slices.Concat([]string{*program, "lead", "run", lead, "--lease", jobLease().String()}, flags,
				[]string{"--", "sh", "-c", jobScript, "job", h.name, run, historyFile().Name(), fmt.Sprint("0.", n%9), fmt.Sprint(code)})...)
			record(event{Kind: kindJobExit, Host: h.name, Key: run, Value: uint64(exit), Text: output})
		})
	}
	hosts.Wait()
	record(event{Kind: kindJobOver, Key: run})
}

// jobRuns returns when a run was due that then started and ended on all hosts.
func jobRuns(_ []string, calm history) (time.Duration, error) {
	for _, due := range calm.of(kindJobDue) {
		if calm.last(kindJobStart, due.Key).Kind != "" && calm.last(kindJobOver, due.Key).Kind != "" {
			return due.At, nil
		}
	}
	return 0, errors.New("no run was due, started and ended")
}

func checkJobs(h history, f *findings) {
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
