//go:build linux

package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// kindWrite records that Host attempted a write to the resource of the lead Key under the fencing token Value.
const kindWrite = "write"

// wakeGrace bounds the one exception in docs/features/lead.md that these faults can cause: a frozen host acts for a
// moment when it wakes.
const wakeGrace = time.Second

// leads are named after their leases.
var leads = leaseList{"1s", "3s", "10s"}

var slack = flag.Duration("slack", 2*time.Second, "the leader workload wants a leader within two leases plus this")

func init() {
	flag.Var(&leads, "leases", "comma-separated `leases` of the leader workload, one lead each")
}

type leaseList []string

func (l *leaseList) String() string { return strings.Join(*l, ",") }

func (l *leaseList) Set(text string) error {
	*l = strings.Split(text, ",")
	for _, lease := range *l {
		if d, err := time.ParseDuration(lease); err != nil || d < time.Second || strings.Contains(lease, ".") {
			return fmt.Errorf("%q is not a lease such as 1s, 1500ms or 20s", lease)
		}
	}
	return nil
}

func leaseOf(lead string) time.Duration {
	d, _ := time.ParseDuration(lead) // checked by Set
	return d
}

// leaderWorkload runs `heartbeat lead run` for each lease on every host, as the unit in docs/features/lead.md does. The
// guarded resource is the history itself: it refuses nothing, and a partitioned leader still reaches it.
func leaderWorkload() *workload {
	var longest time.Duration
	for _, lead := range leads {
		longest = max(longest, leaseOf(lead))
	}
	return &workload{
		name: "leader",
		start: func(c *cluster) {
			c.needVoters()
			for _, h := range c.hosts {
				for _, lead := range leads {
					run := []string{h.program, "lead", "run", lead, "--lease", lead, "--"}
					h.install("lead-"+lead, 3*time.Second, append(run, clientCommand("leader", h.name)...)...)
				}
			}
		},
		client:    writeForever,
		recovered: leadersWrite,
		// This only ends the run. checkFailover has the limit for each lead.
		recoveryLimit: 3*longest + *slack + 15*time.Second,
		progress:      func(o outage) (bool, error) { return o.quorum, leadersFailOver(o.events) },
		progressLimit: 3*longest + *slack + electionTime,
		invariants: func(h history, f *findings) {
			checkFencing(h, f)
			checkFailover(h, f)
		},
		exercised: func(h history) bool {
			return !slices.ContainsFunc(leads, func(lead string) bool {
				return !changesHost(h, func(e event) bool { return e.Kind == kindWrite && e.Key == lead })
			})
		},
		exercise: "a lead never changed hosts",
		lease:    longest,
		gather: func(c *cluster, to *host) {
			var moves sync.WaitGroup
			for _, lead := range leads {
				moves.Go(func() { c.moveLead(lead, to, func(h history) string { return h.last(kindWrite, lead).Host }) })
			}
			moves.Wait()
		},
		targets: func(h history) (hosts []string) {
			for _, lead := range leads {
				hosts = append(hosts, h.last(kindWrite, lead).Host)
			}
			return hosts
		},
		faults: []fault{
			{"kill-lead-run", func(c *cluster, r *rand.Rand) (string, func()) {
				h, unit := leaderUnit(c, r)
				h.signal(unit, syscall.SIGKILL)
				return h.name + " " + unit, nil
			}},
			{"pause-lead-run", func(c *cluster, r *rand.Rand) (string, func()) {
				h, unit := leaderUnit(c, r)
				if c.victim == nil {
					return h.name + " " + unit, h.pause(unit)
				}
				var resume []func()
				for _, lead := range leads {
					resume = append(resume, c.victim.pause("lead-"+lead))
				}
				return c.victim.name + ", all leads", all(resume)
			}},
			{"move-lead", func(c *cluster, r *rand.Rand) (string, func()) {
				lead, to := oneOf(r, leads...), oneOf(r, c.hosts...)
				c.operate(oneOf(r, c.hosts...), "lead", "move", "--timeout", "5s", "--to", to.name, lead)
				return lead + " to " + to.name, nil
			}},
			{"change-voters", changeVoters},
			{"cut-raft-link", func(c *cluster, r *rand.Rand) (string, func()) {
				h, _ := leaderUnit(c, r)
				pair := []*host{h, named(r, c.hosts, c.voters.raftLeader)}
				for pair[0] == pair[1] {
					pair[0] = oneOf(r, c.hosts...)
				}
				return fmt.Sprint(pair), impair(pair, pair, cut)
			}},
		},
	}
}

func leaderUnit(c *cluster, r *rand.Rand) (*host, string) {
	lead := oneOf(r, leads...)
	return named(r, c.hosts, c.history.read().last(kindWrite, lead).Host), "lead-" + lead
}

// writeForever is the leader's command. It ignores SIGTERM, so it writes for as long as the product lets it.
func writeForever(args []string) {
	signal.Ignore(syscall.SIGTERM)
	token, err := strconv.ParseUint(os.Getenv("HEARTBEAT_LEAD_TERM"), 10, 64)
	must(err)
	for ; ; time.Sleep(20 * time.Millisecond) {
		record(event{Kind: kindWrite, Host: args[0], Key: os.Getenv("HEARTBEAT_LEAD_NAME"), Value: token})
	}
}

// firstLeader returns when the lead had a leader that went on to write for more than a lease. That takes a renewal, so
// the rest of a lease from before the healing does not count, and neither does a leader that keeps changing.
func firstLeader(lead string, calm history) (at time.Duration, ok bool) {
	var first event
	ok = slices.ContainsFunc(calm, func(e event) bool {
		if e.Kind != kindWrite || e.Key != lead {
			return false
		}
		if e.Value != first.Value {
			first = e
		}
		return e.At-first.At > leaseOf(lead)
	})
	return first.At, ok
}

func leadersWrite(_ []string, calm history) (last time.Duration, err error) {
	for _, lead := range leads {
		at, ok := firstLeader(lead, calm)
		if !ok {
			return 0, fmt.Errorf("no leader of %s wrote for a whole lease", lead)
		}
		last = max(last, at)
	}
	return last, nil
}

// electionTime is what a failover may take in addition during a fault, in which the voters can need a Raft election.
const electionTime = 5 * time.Second

// leadersFailOver requires a leader of each lead in time. A token that is first used well into the outage was granted
// during it, which proves as much as a renewal. Short leases must be renewed in any case.
func leadersFailOver(during history) error {
	for _, lead := range leads {
		limit := 2*leaseOf(lead) + *slack + electionTime
		at, ok := firstLeader(lead, during)
		if !ok && leaseOf(lead) > electionTime {
			writes := slices.DeleteFunc(during.of(kindWrite), func(e event) bool { return e.Key != lead })
			if i := slices.IndexFunc(writes, func(e event) bool { return e.Value > writes[0].Value }); i >= 0 {
				at, ok = writes[i].At, true
			} else if len(writes) > 0 {
				at, ok = writes[0].At, writes[0].At > during[0].At+electionTime
			}
		}
		if !ok || at > during.deadline(limit) {
			return fmt.Errorf("%s had no lasting leader within %v", lead, limit)
		}
	}
	return nil
}

// changesHost reports whether the matching events come from more than one host.
func changesHost(h history, match func(event) bool) bool {
	first := slices.IndexFunc(h, match)
	return first >= 0 && slices.ContainsFunc(h[first:], func(e event) bool { return match(e) && e.Host != h[first].Host })
}

func checkFailover(h history, f *findings) {
	periods := h.calmPeriods()
	for _, lead := range leads {
		slowest, limit := time.Duration(0), 2*leaseOf(lead)+*slack
		for _, calm := range periods[min(1, len(periods)):] { // the first election waits for the cluster's lease
			at, ok := firstLeader(lead, calm)
			took := at - calm[0].At
			if slowest = max(slowest, took); ok && at > calm.deadline(limit) {
				f.violation("%s: the first lasting leader came %.1fs after %s; the limit is %v", lead, took.Seconds(), calm[0].Text, limit)
			}
		}
		f.note("%s: a leader at most %.1fs after healing (limit %v)", lead, slowest.Seconds(), limit)
	}
}

func checkFencing(h history, f *findings) {
	for _, lead := range leads {
		var newest event
		var writes, exempt int
		owners, reported, thawed := map[uint64]string{}, map[uint64]bool{}, map[string]time.Duration{}
		for _, e := range h {
			if e.Kind == kindThaw {
				thawed[e.Host] = e.At
			}
			if e.Kind != kindWrite || e.Key != lead {
				continue
			}
			writes++
			if owners[e.Value] == "" {
				owners[e.Value] = e.Host
			}
			var problem string
			switch woke, wasFrozen := thawed[e.Host]; {
			case owners[e.Value] != e.Host:
				problem = "which belongs to " + owners[e.Value]
			case e.Value >= newest.Value:
				newest = e
			case wasFrozen && e.At-woke < wakeGrace:
				exempt++
			default:
				problem = fmt.Sprintf("after %s wrote under %d", newest.Host, newest.Value)
			}
			if problem != "" && !reported[e.Value] {
				reported[e.Value] = true
				f.violation("%s: at %.1fs %s wrote under token %d, %s", lead, (e.At - h[0].At).Seconds(), e.Host, e.Value, problem)
			}
		}
		f.note("%s: %d writes under %d tokens, %d stale writes exempt on waking", lead, writes, len(owners), exempt)
	}
}
