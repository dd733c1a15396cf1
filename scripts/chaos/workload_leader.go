//go:build linux

package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// kindWrite records that Host attempted a write to the resource of the lead Key under the fencing token Value.
const kindWrite = "write"

// wakeGrace bounds the one exception in docs/lead.md that these faults can cause: a frozen host acts for a moment when
// it wakes.
const wakeGrace = time.Second

var leads = []string{"a", "b"}

// leaderWorkload runs `heartbeat lead run` for two leads on every host, as the unit in docs/lead.md does. The guarded
// resource is the history itself: it refuses nothing, and a partitioned leader still reaches it.
func leaderWorkload() *workload {
	return &workload{
		name: "leader",
		start: func(c *cluster) {
			c.needVoters()
			for _, h := range c.hosts {
				for _, lead := range leads {
					run := []string{*program, "lead", "run", lead, "--"}
					h.install("lead-"+lead, 3*time.Second, append(run, clientCommand("leader", h.name)...)...)
				}
			}
		},
		client:    writeForever,
		recovered: leadersWrite,
		// Two leases for the failover and one to prove it. A voter retries a failed disk after 10 s.
		recoveryLimit: 3**lease + 15*time.Second,
		check:         checkFencing,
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
				return h.name + " " + unit, h.pause(unit)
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

// leadersWrite returns when every lead had a leader that went on to write for more than a lease. That takes a renewal,
// so the rest of a lease from before the healing does not count, and neither does a leader that keeps changing.
func leadersWrite(_ []string, calm history) (at time.Duration, err error) {
	for _, lead := range leads {
		var first event
		if !slices.ContainsFunc(calm, func(e event) bool {
			if e.Kind != kindWrite || e.Key != lead {
				return false
			}
			if e.Value != first.Value {
				first = e
			}
			return e.At-first.At > *lease
		}) {
			return 0, fmt.Errorf("no leader of %s wrote for a whole lease", lead)
		}
		at = max(at, first.At)
	}
	return at, nil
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
