//go:build linux && (amd64 || arm64)

package agentsim

import (
	"fmt"
	"time"
)

type check string

const (
	agentRuns         check = "agent-runs"
	crashSeen         check = "crash-seen"
	verdictTimely     check = "verdict-timely"
	verdictRight      check = "verdict-wrong"
	viewsConverge     check = "views-converge"
	minorityKnown     check = "minority-known"
	oneMajority       check = "one-majority"
	majorityConnected check = "majority-connected"
	readmitted        check = "readmitted"
	readyAlone        check = "ready-alone"
	staysGone         check = "member-stays-gone"
	readyInformed     check = "ready-informed"
	resumeInformed    check = "resume-informed"
	readySoon         check = "ready-soon"
	trafficIdle       check = "traffic-idle"
	statusHonest      check = "status-honest"
	stateConverges    check = "state-converges"
	writesSurvive     check = "writes-survive"
	deadUnlisted      check = "service-dead"
	unhealthyUnlisted check = "service-unhealthy"
	drainedUnlisted   check = "service-drained"
	healthyListed     check = "service-healthy"
	restartUnseen     check = "service-restart"
	oneLeader         check = "lead-exclusive"
	tokensGrow        check = "lead-token"
	leaderElected     check = "lead-elected"
	leaderEligible    check = "lead-eligible"
	leaderStays       check = "lead-restart"
	leaderKept        check = "lead-slow-disk"
	vacancyReported   check = "status-declared"
	runsOnce          check = "job-once"
	jobRuns           check = "job-runs"
	keysRetired       check = "keys-retired"
	keysRotate        check = "keys-rotate"
	sessionTimely     check = "session-timely"
	sessionReleased   check = "session-released"
	sessionKept       check = "session-kept"
	sessionOneSide    check = "session-one-side"
	sessionRevoked    check = "session-revoked"
	sessionClosed     check = "session-closed"

	greenIsTrue   check = "green-true"
	keyPerCluster check = "green-own-key"
	adviceRepairs check = "advice-repairs"
	adviceIsSafe  check = "advice-safe"
	routineWorks  check = "routine-works"
	hookRuns      check = "hook-runs"
	hookIsRight   check = "hook-wrong"
)

// operatorChecks apply only in the plans of an operator.
var operatorChecks = []check{greenIsTrue, keyPerCluster, adviceRepairs, adviceIsSafe, routineWorks, hookRuns, hookIsRight}

// guarantees quotes the sentence of the manual that each check tests.
var guarantees = map[check]string{
	agentRuns:         "Network, disk and power faults do not make an agent exit",
	crashSeen:         "Every node learns of a crashed member",
	verdictTimely:     "A killed process is declared failed within a second",
	verdictRight:      "A host that freezes for up to 4.5 s, or a group that is cut off for up to 4 s",
	viewsConverge:     "Views converge after a partition heals",
	minorityKnown:     "A node on the smaller side of a partition says so",
	oneMajority:       "does not give that side a majority while the other side has one",
	majorityConnected: "If all members stopped together, most of them are enough",
	readmitted:        "It is readmitted once it reaches most of the members that stayed",
	readyAlone:        "If it reaches nobody, it is ready after 30 probe intervals",
	staysGone:         "No node revives a member whose process is gone",
	readyInformed:     "A node that marks its answers complete knows every instance",
	resumeInformed:    "A node that resumes marks its answers incomplete while it lists a host that died meanwhile",
	readySoon:         "the node counts as synchronized once each has succeeded or reached its limit",
	trafficIdle:       "Traffic returns to its idle rate",
	statusHonest:      "`status` is not clean while a node's answers stay wrong",
	stateConverges:    "A node that gossip misses learns seconds later",
	writesSurvive:     "An acknowledged change [survives a crash",
	deadUnlisted:      "The instances of a dead host get no traffic",
	unhealthyUnlisted: "An instance that fails its check or is drained gets no traffic",
	drainedUnlisted:   "which never includes a drained instance",
	healthyListed:     "A healthy instance gets traffic",
	restartUnseen:     "Restarting an agent does not change which instances get traffic",
	oneLeader:         "At most one node holds a lead",
	tokensGrow:        "Each new leader gets a higher fencing token",
	leaderElected:     "A candidate becomes leader while a majority of the voters is healthy",
	leaderEligible:    "Only members of a lead's eligible set become its leader",
	leaderStays:       "or package upgrade of an agent moves no lead or virtual IP",
	leaderKept:        "One voter's slow disk interrupts no leader",
	vacancyReported:   "`status` reports a declared lead that has no candidate",
	runsOnce:          "a run is executed at most once",
	jobRuns:           "A job runs if a healthy host calls",
	keysRetired:       "exits 0 only if every member has removed the old key",
	keysRotate:        "A key rotation succeeds once the faults have ended",
	sessionTimely:     "A session is released soon after its TTL or its owner's grace",
	sessionReleased:   "stays pending until a releaser acknowledges it",
	sessionKept:       "Neither an agent restart within 30 s nor an outage within `sessions.grace`",
	sessionOneSide:    "A node without a [majority](../operate/majority.md) releases no other node's sessions",
	sessionRevoked:    "the server learns of the release from a keepalive",
	sessionClosed:     "A closed session can be released** only",

	greenIsTrue:   "If `status` is green on every running host of a cluster, that is true",
	keyPerCluster: "**Give each cluster its own key,** as the default does",
	adviceRepairs: "If it is not green, its advice repairs the cluster",
	adviceIsSafe:  "No advice causes a second majority, or loses a key",
	routineWorks:  "A routine action needs no repair",
	hookRuns:      "A hook runs for every lasting failure that a majority sees",
	hookIsRight:   "A hook runs for no member that the majority can reach",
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

// excused counts the evaluations of a check that a listed limit has replaced, and those that would have failed.
type excused struct{ Applied, Needed int }

// excuse takes the place of expect.
func (w *world) excuse(c check, limit string, ok bool) {
	key := fmt.Sprint(c, "/", limit)
	e := w.result.Excused[key]
	e.Applied++
	if !ok {
		e.Needed++
	}
	w.result.Excused[key] = e
}

// deadline is the time that a check allows for a result.
type deadline struct {
	since     float64 // when the cause of the result occurred
	disturbed float64 // when a fault last excused the agent, which then gets the whole limit again
	limit     float64 // with the lan profile
}

// timing shows how strict a check with a deadline was.
type timing struct {
	Due, Armed int     // samples during faults that were past the limit; and those that no fault excused
	Slowest    float64 // the largest share of its limit that a result has needed
}

// expectBy is expect once the deadline has passed.
func (w *world) expectBy(c check, d deadline, ok bool, format string, args ...any) {
	limit, waited := d.limit*w.slowness(), w.now()-max(d.since, d.disturbed)
	t := w.result.Timings[c]
	if !ok {
		t.Slowest = max(t.Slowest, waited/limit)
	}
	if w.inProgress > 0 && w.now()-d.since > limit {
		t.Due++
		if waited > limit {
			t.Armed++
		}
	}
	w.result.Timings[c] = t
	if waited > limit {
		w.expect(c, ok, format, args...)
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
