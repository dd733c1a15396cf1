package oracle

import (
	"fmt"
	"slices"
	"time"

	"heartbeat/gossip/usertext/words"
	"heartbeat/simulator/oracle/stats"
	"heartbeat/simulator/scenario"
)

// Release tells that a node is to release what a client's session held.
type Release struct {
	At       time.Duration
	Observer int
	// Owner is the node at which the session was, Client the number of its client there, from 0.
	Owner, Client int
}

// Released says how sessions were released.
type Released struct {
	// Lost counts the sessions whose hosts lost power.
	Lost int `json:"lost"`
	// Never counts the lost sessions for which no node got a release event.
	Never int `json:"never"`
	// Again counts the lost sessions that had more than one release event.
	Again int `json:"again"`
	// Median is the median time from a host's power loss to a session's first release event, or null if no lost session
	// was released.
	Median Number `json:"median_s"`
	// Slowest is the longest time from a host's power loss to a session's first release event.
	Slowest Number `json:"slowest_s"`
	// Wrong counts releases of sessions whose clients were still connected, at a node that the other nodes had no
	// reason to consider down.
	Wrong int `json:"wrong"`
	// Unavoidable counts the other releases of connected clients: their node was cut off, paused or stopped for too
	// long.
	Unavoidable int `json:"unavoidable,omitempty"`
}

// agentAway is for how long an agent may be stopped, on a machine that is up, before others release its sessions.
const agentAway = 30 * time.Second

// sessions follows the releases of one run.
type sessions struct {
	scenario.Sessions
	nodes              []nodeSessions
	wrong, unavoidable int
}

// nodeSessions are those of a node's clients.
type nodeSessions struct {
	off   bool          // the machine went off, and the clients with it
	offAt time.Duration // when
	told  []told        // by client, since the node was last well; nil: nobody was told anything
}

// told says how nodes were told to release one session.
type told struct {
	times   int
	first   int // the node that was told first
	firstAt time.Duration
}

func newSessions(plan *scenario.Plan) *sessions {
	return &sessions{Sessions: plan.Sessions, nodes: make([]nodeSessions, len(plan.Nodes))}
}

// crash notes that a machine goes off. Its clients never come back, so a second time changes nothing.
func (s *sessions) crash(at time.Duration, node int) {
	if n := &s.nodes[node]; !n.off {
		n.off, n.offAt = true, at
	}
}

// well notes that a node runs and others reach it: whatever was released before, its clients have their sessions.
func (s *sessions) well(node int) {
	if n := &s.nodes[node]; !n.off {
		n.told = nil
	}
}

// Release takes that a node is told to release a session, and says in words whether that was right, and why; it says nothing of a node that is about to stop. It returns an
// error, and takes nothing, under the conditions of [Judge.Observe].
func (j *Judge) Release(r Release) (ruling string, err error) {
	s := j.clients
	if r.Client < 0 || r.Client >= s.Each {
		return "", fmt.Errorf("record a release at %s: %s has no client %d", r.At, j.name(r.Owner), r.Client)
	}
	if ok, err := j.admit("a release", r.At, r.Observer, r.Owner); !ok || r.At < 0 {
		return "", err
	}
	n := &s.nodes[r.Owner]
	if !n.off {
		excuse := j.excuse(r.Observer, r.Owner)
		ruling = "unavoidable, because " + excuse
		if excuse == "" {
			s.wrong++
			ruling = "wrong, because the client is connected and nothing kept " + j.name(r.Observer) + " from knowing"
		} else {
			s.unavoidable++
		}
		if !j.nodes[r.Owner].away.on {
			return ruling, nil
		}
	}
	if n.told == nil {
		n.told = make([]told, s.Each)
	}
	t := &n.told[r.Client]
	if t.times++; t.times == 1 {
		t.first, t.firstAt = r.Observer, r.At
	}
	switch {
	case n.off && t.times == 1:
		ruling = "correct, because the host failed"
	case n.off:
		ruling = "duplicate, because " + j.name(t.first) + " already got the release"
	}
	return ruling, nil
}

// excuse says why an observer may take the clients of a node for gone that are there; it is empty when there is no reason to. As with a verdict, what was the case a while ago
// may be behind it. An outage that is shorter than the grace is no reason.
func (j *Judge) excuse(observer, owner int) string {
	o, since := &j.nodes[owner], j.now-j.timing.Longest
	frozen := j.name(owner) + " was paused and got no keepalives"
	if observer == owner {
		if o.held.since(min(since, j.now-j.clients.TTL)) {
			return frozen
		}
		return ""
	}
	held, broken := j.net.outage(observer, owner, j.now, since, j.timing.Grace)
	back := j.now
	if !o.stopped.on {
		back = o.stopped.end
	}
	switch {
	case held:
		return frozen
	case o.stopped.since(since) && back-o.stoppedAt >= max(agentAway, j.timing.Grace):
		return fmt.Sprintf("%s had been stopped for %v", j.name(owner), max(agentAway, j.timing.Grace))
	case broken:
		return "there was no network path to " + j.name(owner)
	}
	return ""
}

// Unreleased lets the rest of the plan happen, and returns the sessions of machines that went off which no node was told to release: by node, the numbers of its clients.
func (j *Judge) Unreleased() [][]int {
	j.advance(j.plan.End)
	all := make([][]int, len(j.nodes))
	for i, n := range j.clients.nodes {
		for client := range j.clients.Each {
			if n.off && (n.told == nil || n.told[client].times == 0) {
				all[i] = append(all[i], client)
			}
		}
	}
	return all
}

// result returns nil when there are no sessions.
func (s *sessions) result() *Released {
	if s.Each == 0 {
		return nil
	}
	r := &Released{Median: never, Slowest: never, Wrong: s.wrong, Unavoidable: s.unavoidable}
	var times []float64
	for i := range s.nodes {
		n := &s.nodes[i]
		if !n.off {
			continue
		}
		r.Lost += s.Each
		for _, t := range n.told {
			r.Again += one(t.times > 1)
			if t.times > 0 {
				times = append(times, float64(seconds(max(0, t.firstAt-n.offAt))))
			}
		}
	}
	r.Never = r.Lost - len(times)
	if slices.Sort(times); len(times) > 0 {
		r.Median, r.Slowest = Number(stats.Quantile(times, 0.5)), Number(times[len(times)-1])
	}
	return r
}

// releasedWithin holds when it does in every run.
func releasedWithin(e *scenario.Released, runs []RunResult) Outcome {
	var all Released
	var seeds []uint64
	for i := range runs {
		r := runs[i].Sessions
		if r == nil || r.Lost == 0 {
			return Outcome{Text: fmt.Sprintf("No host with sessions failed in the run with seed %d.", runs[i].Seed), Seeds: []uint64{runs[i].Seed}}
		}
		all.Lost, all.Never, all.Again, all.Wrong = all.Lost+r.Lost, all.Never+r.Never, all.Again+r.Again, all.Wrong+r.Wrong
		all.Unavoidable += r.Unavoidable
		if r.Never < r.Lost {
			all.Slowest = max(all.Slowest, r.Slowest)
		}
		if r.Never > 0 || r.Slowest > seconds(e.Within) || e.By == scenario.ReleasedByOne && r.Again > 0 || e.Wrong != nil && r.Wrong > *e.Wrong {
			seeds = append(seeds, runs[i].Seed)
		}
	}
	text := fmt.Sprintf("of %s in %s", words.Count(all.Lost, "session"), words.Count(len(runs), "run"))
	if all.Never == all.Lost {
		return Outcome{Text: "None " + text + " was released.", Seeds: seeds}
	}
	took := all.Slowest.String()
	if all.Slowest > seconds(e.Within) {
		took += fmt.Sprintf(" (allowed: %s)", seconds(e.Within))
	}
	text = fmt.Sprintf("The slowest release took %s, %s", took, text)
	if all.Never > 0 {
		text += fmt.Sprintf("; %d never released", all.Never)
	}
	if all.Again > 0 {
		text += fmt.Sprintf("; %d released more than once", all.Again)
	}
	switch {
	case all.Wrong == 1:
		text += "; 1 release was of a connected client"
	case all.Wrong > 1:
		text += fmt.Sprintf("; %d releases were of connected clients", all.Wrong)
	}
	if all.Unavoidable > 0 {
		text += "; not counted: " + words.Count(all.Unavoidable, "unavoidable release") + " of connected clients"
	}
	return Outcome{Holds: len(seeds) == 0, Text: text + ofRuns(len(seeds), len(runs)) + ".", Seeds: seeds}
}
