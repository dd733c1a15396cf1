package election

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"heartbeat/gossip/internal/base/task"
	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/election/lead"
)

var _ = component.DeclareProblems(map[string]component.ProblemType{
	"no_voters": {Severity: component.Critical, PerNode: true, Causes: []string{"voters_pending"},
		Message: "candidates on $nodes cannot become leader: no voters are configured", Command: "heartbeat leads"},
	"voters_pending": {Severity: component.Warning, PerNode: true,
		Message: "leader election begins when the voters $voters have all joined; still missing: $missing",
		Command: "heartbeat members"},
	"voter_no_quorum": {Severity: component.Critical, PerNode: true,
		Message: "no majority of the voters is reachable from $nodes", Command: "heartbeat leads"},
	"leads_unknown": {Severity: component.Unknown, PerNode: true,
		Message: "leads and jobs are not checked, because $nodes reaches no Raft leader: $leads", Command: "heartbeat leads"},
	"voter_failed": {Severity: component.Warning, Subject: "voter", PerNode: true,
		Message: "voting has stopped on $nodes: $error", Command: component.ReadLog, RunOn: "$node"},
	"voter_unreachable": {Severity: component.Warning, Subject: "voter",
		Message: "voter $voter does not respond, so leader election tolerates one fewer failure",
		Command: "heartbeat leads", Causes: []string{"voter_failed", "voter_state_lost"}},
	"voter_state_lost": {Severity: component.Warning, Subject: "voter",
		Message: "voter $voter lost its Raft state and cannot vote until it is added again", Command: "heartbeat leads"},
	"voter_displaced": {Severity: component.Warning, PerNode: true,
		Message: "another group of voters has taken over, so eligible sets and job records were set aside on $nodes; " +
			"restore them as in the runbook's \"Separate two clusters\" or, only if nothing needs them, remove $files",
		Command: "heartbeat leads"},
	"lead_no_leader": {Severity: component.Critical, Subject: "lead",
		Message: "lead $lead has no leader: $reason", Command: "heartbeat leads"},
	"lead_no_eligible_host": {Severity: component.Critical, Subject: "lead",
		Message: "lead $lead has no leader: no eligible host is a candidate: $eligible", Command: "heartbeat leads"},
	"job_failed": {Severity: component.Warning, Subject: "lead",
		Message: "job $lead failed on $host with exit code $exit_code", Command: "heartbeat leads"},
	"job_interrupted": {Severity: component.Warning, Subject: "lead",
		Message: "job $lead was interrupted on $host", Command: "heartbeat leads"},
	"job_overdue": {Severity: component.Warning, Subject: "lead",
		Message: "job $lead is overdue: $reason", Command: "heartbeat leads"},
	"lead_flapping": {Severity: component.Critical, Subject: "lead", Causes: []string{"lead_failing"},
		Message: "lead $lead keeps changing hands: $count failovers within 5 minutes",
		Command: "heartbeat events --since 10m --kind lead"},
	"lead_no_standby": {Severity: component.Warning, Subject: "lead",
		Message: "lead $lead cannot fail over: only $eligible is in its eligible set; bring a replica up to date",
		Command: "heartbeat leads"},
	"lead_standbys_stopped": {Severity: component.Warning, Subject: "lead", Causes: []string{"candidate_silent"},
		Message: "lead $lead cannot fail over: all standbys of $holder have stopped; start one", Command: "heartbeat leads"},
	"candidate_silent": {Severity: component.Warning, Subject: "lead", PerNode: true,
		Message: "the candidate for $lead on $nodes sends no heartbeats: its process is paused or hangs; restart it",
		Command: "heartbeat leads"},
	"job_slow": {Severity: component.Warning, Subject: "lead", Causes: []string{"job_overdue"},
		Message: "job $lead may hang on $host, which blocks later runs: its recent runs took at most $usual",
		Command: "heartbeat leads"},
	"single_voter": {Severity: component.Advice,
		Message: "$voter is the only voter, so all leads stop when it does", Command: "heartbeat leads"},
})

const (
	stalledDisk  = 5 * time.Second
	stalledFence = 30 * time.Second
	// unrenewed keeps the failover of an ordinary lease from being a problem. Renewals are due after a third of one.
	unrenewed = 15 * time.Second
	// noStandby allows for the restart of a replica.
	noStandby = time.Minute
	// silentCandidate is how long after its watchdog has expired a candidate is reported.
	silentCandidate = 5 * time.Second
)

func problem(code string, args ...string) component.Problem {
	p := component.Problem{Code: code}
	for pair := range slices.Chunk(args, 2) {
		if p.Args == nil {
			p.Args = map[string]string{}
		}
		p.Args[pair[0]] = pair[1]
	}
	return p
}

// problems reports what this node can see without asking. The Raft leader reports on all leads and voters.
func (k *Manager) problems() (problems []component.Problem) {
	declared := map[string]task.Declared{}
	wanted := false
	if k.cfg.Declared != nil {
		for _, d := range k.cfg.Declared() {
			if d.Task().IsLead() {
				declared[d.Task().Name] = d
				wanted = wanted || d.Any(func(h task.Host) bool { return h.Node == k.cfg.Name && !h.Stopped && !h.New })
			}
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.readBoards()
	now, b := k.now(), &k.bench
	switch {
	case b.trouble != nil:
		problems = append(problems, problem("voter_failed", "voter", k.cfg.Name, "error", b.trouble.Error()))
	case b.stalled(now):
		text := fmt.Sprintf("a write to %s has not completed in %v", b.disk, stalledDisk)
		problems = append(problems, problem("voter_failed", "voter", k.cfg.Name, "error", text))
	case k.lostState():
		command := votersCommand(k.voters.Current.Members, "", "")
		problems = append(problems, problem("voter_state_lost", "voter", k.cfg.Name, "command", command))
	case k.voters.Current == nil && (len(k.wants) > 0 || wanted):
		problems = append(problems, problem("no_voters"))
	}
	if files := b.displaced.String(); files != "" {
		problems = append(problems, problem("voter_displaced", "files", files))
	}
	for _, w := range k.wants {
		if w.silent(now - silentCandidate) {
			problems = append(problems, problem("candidate_silent", "lead", w.lease.Lead))
		}
		if w.lease.Holds(now) && w.lease.Fencing() && now-w.acquired > stalledFence {
			reason := k.cfg.Name + " holds the lease, but its --fence command has not succeeded; see that command's output"
			problems = append(problems, problem("lead_no_leader", "lead", w.lease.Lead, "reason", reason))
		}
	}
	if b.voter != nil && b.voter.Leaderless(now) || b.voter == nil && k.majorityDown() {
		problems = append(problems, problem("voter_no_quorum"))
	}
	if b.voter == nil || !b.voter.Standing().Leads {
		return problems
	}
	for _, name := range b.voter.Silent(now) {
		problems = append(problems, problem("voter_unreachable", "voter", name))
	}
	if up := k.node.Up(); len(b.voter.Standing().Members) == 1 && len(up) >= 3 {
		problems = append(problems, problem("single_voter", "voter", k.cfg.Name, "command", k.moreVoters(up, declared)))
	}
	for _, a := range b.voter.List(now) {
		problems = append(problems, k.leadProblems(now, a, declared[a.Lead])...)
		delete(declared, a.Lead)
	}
	for name, d := range declared { // these have never had a candidate
		if d.Active() || !b.voter.Forgotten(name) {
			problems = append(problems, k.leadProblems(now, lead.Answer{Lead: name}, d)...)
		}
	}
	return problems
}

// moreVoters suggests this voter and two more members, preferably hosts that have declared leads.
func (k *Manager) moreVoters(up []string, declared map[string]task.Declared) string {
	rank := map[string]int{}
	for _, d := range declared {
		for _, h := range d.Hosts {
			rank[h.Node] = -1
		}
	}
	rank[k.cfg.Name] = -2
	slices.SortStableFunc(up, func(a, b string) int { return rank[a] - rank[b] })
	return votersCommand([]lead.Member{{Name: up[0]}, {Name: up[1]}, {Name: up[2]}}, "", "")
}

// leadProblems runs on the Raft leader. It reports at most one reason why the lead is not served.
func (k *Manager) leadProblems(now time.Duration, a lead.Answer, d task.Declared) (problems []component.Problem) {
	voter := k.bench.voter
	add := func(code string, args ...string) {
		problems = append(problems, problem(code, append(args, "lead", a.Lead)...))
	}
	var run lead.Run
	if a.Record != nil {
		run = a.Record.Run
	}
	problems = jobProblems(a.Lead, run, d)
	if usual, slow := voter.SlowRun(now, a.Lead); slow {
		add("job_slow", "node", run.Node, "usual", (usual.Truncate(time.Second) + time.Second).String())
	}
	if d.Any(func(h task.Host) bool { return h.Kind == task.Job }) {
		return problems // it needs a leader only for a run, and a missed run is reported
	}
	held, set := a.Row.Number != 0 && a.Left > 0, eligible(a)
	settled := voter.Settled(now, a.Lead) || d.Active() && d.Stranded() && voter.LongFree(now, a.Lead)
	vacant := !held && (a.Cause != "" || d.Active()) && settled
	switch failovers := voter.Flapping(now, a.Lead); {
	case vacant && a.Cause == lead.NotEligible:
		add("lead_no_eligible_host", "eligible", strings.Join(set, ","))
	case d.Failing(): // package tasks reports that
	case failovers > 0 && run.Term == 0:
		add("lead_flapping", "count", strconv.Itoa(failovers))
	case vacant && a.Cause == lead.Expiring && run.Term != 0 && !d.Active(): // a job's candidates see its result and leave
	case vacant:
		add("lead_no_leader", "reason", Explain(a, d))
	case held && run.Term == 0 && a.Lease-a.Left > max(a.Lease*2/5, unrenewed):
		add("lead_no_leader", "reason", a.Row.Node+" has stopped renewing its lease, which has to expire first")
	case held && len(set) == 1 && voter.EligibleFor(now, a.Lead) > noStandby && len(k.node.Up()) > 1:
		add("lead_no_standby", "eligible", set[0])
	case held && run.Term == 0 && k.standbysStopped(now, a, d):
		add("lead_standbys_stopped", "holder", a.Row.Node)
	}
	return problems
}

// standbysStopped reports whether a held lead has lost all its other candidates. A host that runs the task and waits
// for its service, as during a drain, has not stopped.
func (k *Manager) standbysStopped(now time.Duration, a lead.Answer, d task.Declared) bool {
	if d.Any(func(h task.Host) bool { return h.Node != a.Row.Node && !h.Stopped }) {
		return false
	}
	alone, hadStandby := k.bench.voter.Alone(now, a.Lead)
	return alone && (hadStandby || d.Any(func(h task.Host) bool { return h.Node != a.Row.Node }))
}

func jobProblems(name string, run lead.Run, d task.Declared) (problems []component.Problem) {
	switch run.State {
	case lead.Failed:
		problems = append(problems, problem("job_failed", "lead", name, "node", run.Node, "exit_code", strconv.Itoa(run.ExitCode)))
	case lead.Interrupted, lead.Canceled:
		problems = append(problems, problem("job_interrupted", "lead", name, "node", run.Node))
	}
	missed, overdue := Overdue(run, d)
	if !overdue {
		return problems
	}
	started := "never"
	if run.Term != 0 {
		started = time.UnixMilli(run.Started).UTC().Format(time.RFC3339)
	}
	reason := "it last started at " + started
	if !missed.IsZero() {
		reason = "the run of " + missed.UTC().Format(time.RFC3339) + " has not started"
	}
	if run.State == lead.Running {
		reason += "; the previous run is still going on " + run.Node
	} else if why := d.Reasons(); why != "" {
		reason += "; " + why
	}
	return append(problems, problem("job_overdue", "lead", name, "last_start", started, "reason", reason))
}

// Overdue judges a job by its last run and its declarations. missed is zero unless a schedule names the missing run.
func Overdue(run lead.Run, d task.Declared) (missed time.Time, overdue bool) {
	var started time.Time
	if run.Term != 0 {
		started = time.UnixMilli(run.Started)
	}
	missed = d.Missed(started, time.Now())
	return missed, !missed.IsZero() || !d.Scheduled() && run.IsOverdue(time.Now())
}

// Explain is Vacancy with what the lead's hosts report.
func Explain(a lead.Answer, d task.Declared) string {
	switch why := d.Reasons(); {
	case a.Cause != "" && a.Cause != lead.NoCandidate:
	case why != "" && d.Active():
		return "there is no candidate: " + why
	case why != "" && a.Cause != "":
		return Vacancy(a) + "; " + why
	case a.Cause == "" && d.Active():
		return "no host that declares it has asked the voters for it; see `heartbeat tasks` on " + d.Hosts[0].Node
	}
	return Vacancy(a)
}

// lostState reports whether the other voters count on a Raft state that this node does not have.
func (k *Manager) lostState() bool {
	return k.voters.Current != nil && !k.bench.rests && slices.ContainsFunc(k.voters.Current.Members, func(m lead.Member) bool {
		return m.Name == k.cfg.Name && (k.bench.voter == nil || k.bench.voter.Standing().ID != m.ID)
	})
}

// majorityDown lets other nodes report a lost quorum when no voter is left to do so.
func (k *Manager) majorityDown() bool {
	if k.voters.Current == nil {
		return false
	}
	up, down := k.node.Up(), 0
	for _, m := range k.voters.Current.Members {
		if !slices.Contains(up, m.Name) {
			down++
		}
	}
	return 2*down >= len(k.voters.Current.Members)
}

func eligible(a lead.Answer) []string {
	if a.Record == nil {
		return nil
	}
	return a.Record.Eligible
}

// Vacancy explains a listed lead's Cause, and what an operator can do about it.
func Vacancy(a lead.Answer) string {
	override := fmt.Sprintf("run `heartbeat lead eligible %s NODE`", a.Lead)
	switch set := eligible(a); {
	case a.Cause == lead.NoQuorum:
		return "no majority of the voters responds"
	case a.Cause == lead.Expiring:
		return "the candidates are waiting for the previous lease to expire, or do not receive the voters' responses"
	case a.Cause == lead.Full:
		return fmt.Sprintf("the voters are at their limit of %d leads; stop one that is not needed", lead.MaxLeads)
	case a.Cause == lead.NotEligible && len(set) == 0:
		return "its eligible set was lost or never written; " + override + " for the node with the newest data"
	case a.Cause == lead.NotEligible:
		return fmt.Sprintf("no eligible host (%s) is a candidate; start one, or %s, which can lose acknowledged writes",
			strings.Join(set, ", "), override)
	case a.Cause == lead.NoCandidate:
		return fmt.Sprintf("%s led last, and there is no candidate; start one or, if the lead is no longer used, "+
			"delete its record with `heartbeat lead forget %s`", a.Row.Node, a.Lead)
	}
	return ""
}
