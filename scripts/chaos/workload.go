//go:build linux

package main

import (
	"fmt"
	"time"
)

// allWorkloads lists the workloads. Each lives in one file, with its flags, clients, faults and checkers.
func allWorkloads() []*workload {
	return []*workload{
		membershipWorkload(),
		leaderWorkload(),
		vipWorkload(),
		jobsWorkload(),
		postgresWorkload(),
		leaksWorkload(),
		trafficWorkload(),
		sessionsWorkload(),
	}
}

// workload uses one feature as a client would, records what it attempted and saw, and checks that record.
type workload struct {
	name string
	// start installs units on the running hosts and starts clients. The harness is on the hosts' network, and only a
	// pulled cable or a power loss cuts it off from one, so goroutines can be clients too.
	start func(*cluster)
	// recovered is the liveness checker. It gets the hosts' names and the events since healing, and returns when the
	// workload first worked again. It must succeed on the events of the first recoveryLimit after every healing.
	recovered     func(hosts []string, calm history) (at time.Duration, err error)
	recoveryLimit time.Duration
	// check is the safety checker.
	check func(history, *findings)

	// The remaining fields are optional.

	optIn     bool                   // runs only when named in -workloads
	configure func(*cluster)         // runs before the agents start, and can add to host.settings
	client    func(args []string)    // the main function of the process that clientCommand starts
	faults    []fault                // faults that only make sense with this workload
	without   []string               // common faults that it is not meant to survive
	targets   func(history) []string // the hosts on which a fault hurts most right now
	finish    func(*cluster)         // waits for or takes the final observations
}

func (w *workload) String() string { return w.name }

// clientCommand returns the command line that runs a workload's client function on a host.
func clientCommand(workload string, args ...string) []string {
	return append([]string{"env", roleVariable + "=" + roleClient, self(), workload}, args...)
}

// findings are the result of checking a history.
type findings struct {
	notes, violations []string
}

func (f *findings) note(format string, args ...any) {
	f.notes = append(f.notes, fmt.Sprintf(format, args...))
}

func (f *findings) violation(format string, args ...any) {
	f.violations = append(f.violations, fmt.Sprintf(format, args...))
}

func (h history) hosts() (names []string) {
	for _, e := range h.of(kindHost) {
		names = append(names, e.Host)
	}
	return names
}

// recovery returns how long the workload took to recover in a calm period.
func (w *workload) recovery(hosts []string, calm history) (time.Duration, error) {
	healed := calm[0].At
	at, err := w.recovered(hosts, calm.until(func(e event) bool { return e.At > healed+w.recoveryLimit }))
	return at - healed, err
}

// judge runs both of the workload's checkers.
func (w *workload) judge(h history, f *findings) {
	w.check(h, f)
	slowest, round, hosts := time.Duration(0), "", h.hosts()
	for _, calm := range h.calmPeriods() {
		took, err := w.recovery(hosts, calm)
		if err != nil {
			f.violation("no recovery within %v after %s: %v", w.recoveryLimit, calm[0].Text, err)
		} else if took >= slowest {
			slowest, round = took, calm[0].Text
		}
	}
	if round == "" {
		f.violation("the workload never worked")
		return
	}
	f.note("slowest recovery %.1fs (limit %v), after %s", slowest.Seconds(), w.recoveryLimit, round)
}
