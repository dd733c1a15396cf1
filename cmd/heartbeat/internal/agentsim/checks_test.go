//go:build linux && (amd64 || arm64)

package agentsim

import (
	"fmt"
	"slices"
	"time"

	"heartbeat/simulator/fabric"
)

type check string

const (
	agentRuns         check = "agent-runs"
	crashSeen         check = "crash-seen"
	viewsConverge     check = "views-converge"
	minorityKnown     check = "minority-known"
	staysGone         check = "member-stays-gone"
	readyInformed     check = "ready-informed"
	trafficIdle       check = "traffic-idle"
	statusHonest      check = "status-honest"
	stateConverges    check = "state-converges"
	writesSurvive     check = "writes-survive"
	deadUnlisted      check = "service-dead"
	unhealthyUnlisted check = "service-unhealthy"
	restartUnseen     check = "service-restart"
	oneLeader         check = "lead-exclusive"
	tokensGrow        check = "lead-token"
	leaderElected     check = "lead-elected"
	leaderEligible    check = "lead-eligible"
	leaderKept        check = "lead-slow-disk"
	vacancyReported   check = "status-declared"
	runsOnce          check = "job-once"
	jobRuns           check = "job-runs"
	keysRetired       check = "keys-retired"
	sessionReleased   check = "session-released"
	sessionKept       check = "session-kept"
	sessionRevoked    check = "session-revoked"
	sessionClosed     check = "session-closed"
)

// guarantees quotes the sentence of the manual that each check tests.
var guarantees = map[check]string{
	agentRuns:         "Network, disk and power faults do not make an agent exit",
	crashSeen:         "Every node learns of a crashed member",
	viewsConverge:     "Views converge after a partition heals",
	minorityKnown:     "A node on the smaller side of a partition says so",
	staysGone:         "No node revives a member whose process is gone",
	readyInformed:     "A node that marks its answers complete knows every instance",
	trafficIdle:       "Traffic returns to its idle rate",
	statusHonest:      "`status` is not clean while a node's answers stay wrong",
	stateConverges:    "A node that gossip misses learns seconds later",
	writesSurvive:     "an acknowledged change [survives a crash",
	deadUnlisted:      "The instances of a dead host get no traffic",
	unhealthyUnlisted: "An instance that fails its check or is drained gets no traffic",
	restartUnseen:     "Restarting an agent does not change which instances get traffic",
	oneLeader:         "At most one node holds a lead",
	tokensGrow:        "Each new leader gets a higher fencing token",
	leaderElected:     "A candidate becomes leader while a majority of the voters is healthy",
	leaderEligible:    "Only members of a lead's eligible set become its leader",
	leaderKept:        "One voter's slow disk interrupts no leader",
	vacancyReported:   "`status` reports a declared lead that has no candidate",
	runsOnce:          "a run is executed at most once",
	jobRuns:           "A job runs if a healthy host calls",
	keysRetired:       "exits 0 only if every member has removed the old key",
	sessionReleased:   "stays pending until a releaser acknowledges it",
	sessionKept:       "Neither an agent restart within 30 s nor an outage within `sessions.grace`",
	sessionRevoked:    "the server learns of the release from a keepalive",
	sessionClosed:     "A closed session can be released** only",
}

// expectation records that a check applied, and a violation unless ok.
type expectation func(c check, ok bool, format string, args ...any)

func (w *world) expect(c check, ok bool, format string, args ...any) {
	w.result.Applied[c]++
	if !ok && w.result.Violations[c] == "" {
		w.result.Violations[c] = fmt.Sprintf("at %.1f s, %s", w.now(), fmt.Sprintf(format, args...))
		w.logf("== VIOLATION of %s %s", c, w.result.Violations[c])
		go w.logJournals()
	}
}

// logJournals shows the evidence behind each agent's recent decisions, which its log omits.
func (w *world) logJournals() {
	for _, p := range w.running() {
		for _, e := range p.node.Journal("") {
			if time.Since(e.At) < 90*time.Second {
				w.logf("== journal of %s: %.3f %s %v, incarnation %d, by %q: %s",
					p.host, e.At.Sub(w.began).Seconds(), e.Subject, e.Kind, e.Incarnation, e.By, e.Note)
			}
		}
	}
}

// history is the ground truth about a host: the last time at which it was in each condition.
type history struct {
	lastOn, lastAlive        float64 // the host had power; it had an agent's process
	lastDown, lastPaused     float64 // its agent did not serve; and was paused
	lastBadLink, lastBadDisk float64
	lastStart                float64 // of its agent
	hasLeft                  bool    // its agent has been stopped cleanly
	amongStrangers           bool    // its agent has had peers, but none that remembered the cluster
	outages                  []outage
}

// outage is a time in which the majority could not reach an agent.
type outage struct {
	from, to float64
	silent   bool // nor its host
}

// healTime is allowed for members to notice the end of an outage. A second outage within it continues the first.
const healTime = 10

// steady reports whether the agent has run on a perfect network for that long.
func (h *host) steady(period float64) bool { return h.w.now()-max(h.lastDown, h.lastBadLink) > period }

func (w *world) monitor() {
	for tick := 0; ; tick++ {
		sleep(.1)
		for _, h := range w.hosts {
			h.record(w.now())
		}
		if tick%5 == 0 {
			for _, load := range w.workloads {
				load.observe()
			}
		}
	}
}

func (h *host) record(now float64) {
	note := func(last *float64, condition bool) {
		if condition {
			*last = now
		}
	}
	down := h.running() == nil
	badLink := slices.ContainsFunc(h.w.hosts, func(other *host) bool { return !h.linked(other) })
	note(&h.lastOn, h.on)
	note(&h.lastAlive, h.agent != nil)
	note(&h.lastDown, down)
	note(&h.lastPaused, h.agent != nil && h.agent.resume > time.Now().UnixNano())
	note(&h.lastBadLink, badLink)
	note(&h.lastBadDisk, h.fullDisk > 0 || h.slowDisk > 0)
	silent := !h.on || badLink && h.separated()
	if !down && !silent {
		return
	}
	if len(h.outages) == 0 || now-h.outages[len(h.outages)-1].to > healTime {
		h.outages = append(h.outages, outage{from: now})
	}
	last := &h.outages[len(h.outages)-1]
	last.to, last.silent = now, last.silent || silent
}

// linked reports whether the path between two hosts is perfect in both directions.
func (h *host) linked(other *host) bool {
	perfect := func(a, b *host) bool { return a.slowCPU == 0 && h.w.link(a.index, b.index, fabric.UDP) == perfectLink }
	return h == other || perfect(h, other) && perfect(other, h)
}

// separated reports whether the host is in a minority, or no single relay connects it to some host that is not.
func (h *host) separated() bool {
	return h.inMinority() || h.outvoted() || slices.ContainsFunc(h.w.present(), func(other *host) bool {
		relayed := slices.ContainsFunc(h.w.hosts, func(relay *host) bool {
			return h.w.now()-relay.lastDown > 5 && h.linked(relay) && relay.linked(other)
		})
		return !relayed && !h.linked(other) && !other.inMinority()
	})
}

// inMinority reports whether the host's side of the network must yield to the other hosts.
func (h *host) inMinority() bool { return yields(h.side(), h.w.present()) }

// yields reports whether a side has fewer than half of all hosts, or half without the first.
func yields(side, all []*host) bool {
	return 2*len(side) < len(all) || len(all) > 0 && 2*len(side) == len(all) && !slices.Contains(side, all[0])
}

// outvoted reports whether the host's side lacks a majority of the first hosts that run an agent: newcomers and members
// that have left may not count. For another side, neither do those of which it cannot know.
func (h *host) outvoted() bool {
	uncounted := func(other *host) bool { return other.agent == nil || other.index >= h.w.Hosts }
	side, all := h.side(), slices.DeleteFunc(h.w.present(), uncounted)
	for _, p := range h.w.running() {
		if slices.Contains(side, p.host) {
			continue
		}
		known := slices.DeleteFunc(h.w.present(), p.cannotKnow)
		if len(known) < len(h.w.present()) && !yields(p.host.side(), known) {
			return true
		}
	}
	return yields(slices.DeleteFunc(side, uncounted), all)
}

// side returns the hosts that this one reaches, over any number of hops.
func (h *host) side() []*host {
	side, all := []*host{h}, h.w.present()
	cut := func(a, b *host) bool { return h.w.link(a.index, b.index, fabric.UDP).Cut }
	for i := 0; i < len(side); i++ {
		for _, other := range all {
			if !slices.Contains(side, other) && !(cut(side[i], other) && cut(other, side[i])) {
				side = append(side, other)
			}
		}
	}
	return side
}
