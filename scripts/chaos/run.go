//go:build linux

package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// run injects faults until the time is up or the cluster fails to recover, and returns the exit code.
func run(workloads []*workload, faults []fault) int {
	c := newCluster(workloads)
	for _, w := range workloads {
		w.start(c)
	}
	healthy := c.awaitRecovery("the start")
	plan, end := newSchedule(*seed, faults), now()+*duration
	for n := 1; healthy && (n == 1 || now() < end); n++ {
		r := plan.next()
		c.say("round %d", n)
		c.inject(r)
		healthy = c.awaitRecovery(fmt.Sprintf("round %d %v", n, r.faults))
	}
	if !healthy {
		c.dumpState()
	}
	for _, w := range workloads {
		if w.finish != nil {
			w.finish(c)
		}
	}
	recordPanics(c.out)
	return c.report()
}

func (c *cluster) inject(r round) {
	var heals []func()
	for i, f := range r.faults {
		record(event{Kind: kindFault, Key: f.name})
		detail, heal := f.inject(c, rand.New(rand.NewPCG(r.seed, uint64(i))))
		c.say("  %s %s", f.name, detail)
		if heal != nil {
			heals = append(heals, heal)
		}
		time.Sleep(r.gap)
	}
	time.Sleep(r.hold)
	for _, heal := range slices.Backward(heals) {
		heal()
	}
}

// awaitRecovery waits until every workload works again without help. Only then does the operator act.
func (c *cluster) awaitRecovery(round string) bool {
	before := c.history.read()
	hosts, healthy := before.hosts(), true
	record(event{Kind: kindHealed, Text: round})
	c.say("  no faults")
	for _, w := range c.workloads {
		healthy = poll(w.recoveryLimit, func() bool {
			took, err := w.recovery(hosts, c.history.read()[len(before):].calmPeriods()[0])
			if err == nil {
				c.say("  %s: working after %.1fs", w, took.Seconds())
			}
			return err == nil
		}) && healthy
	}
	return healthy && c.reviewVoters(round)
}

// poll reports whether done returned true within the limit. Its last call begins after the limit.
func poll(limit time.Duration, done func() bool) bool {
	for end := now() + limit; ; time.Sleep(200 * time.Millisecond) {
		late := now() > end
		if ok := done(); ok || late {
			return ok
		}
	}
}

func (c *cluster) report() int {
	h, violations := c.history.read(), 0
	judge := func(name string, check func(history, *findings)) {
		var f findings
		check(h, &f)
		for _, note := range f.notes {
			c.say("%s: %s", name, note)
		}
		for _, v := range f.violations {
			c.say("%s: VIOLATION: %s", name, v)
		}
		violations += len(f.violations)
	}
	judge("crashes", checkCrashes)
	if c.voters.names != nil {
		judge("voters", checkVoters)
	}
	for _, w := range c.workloads {
		judge(w.name, w.judge)
	}
	faults, kinds := h.of(kindFault), map[string]bool{}
	for _, e := range faults {
		kinds[e.Key] = true
	}
	verdict, code := "PASS", 0
	if violations > 0 {
		verdict, code = "FAIL", exitViolation
	}
	fmt.Fprintf(c.log, "chaos: %s: %d violations, %d faults of %d kinds, seed %d; history and logs are in %s\n",
		verdict, violations, len(faults), len(kinds), *seed, c.out)
	return code
}
