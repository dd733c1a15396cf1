package election

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/election/lead"
)

var _ = component.DeclareProblems(map[string]component.ProblemType{
	"no_voters": {Severity: component.Critical, PerNode: true,
		Message: "candidates on $nodes cannot become leader: no voters are configured", Command: "heartbeat leads"},
	"voter_no_quorum": {Severity: component.Critical, PerNode: true,
		Message: "no majority of the voters is reachable from $nodes", Command: "heartbeat leads"},
	"leads_unknown": {Severity: component.Unknown, PerNode: true,
		Message: "leads and jobs are not checked, because $nodes reaches no Raft leader", Command: "heartbeat leads"},
	"voter_failed": {Severity: component.Warning, Subject: "voter", PerNode: true,
		Message: "voting has stopped on $nodes: $error", Command: component.ReadLog, RunOn: "$node"},
	"voter_unreachable": {Severity: component.Warning, Subject: "voter",
		Message: "voter $voter does not respond, so leader election tolerates one fewer failure",
		Command: "heartbeat leads", Causes: []string{"voter_failed", "voter_state_lost"}},
	"voter_state_lost": {Severity: component.Warning, Subject: "voter",
		Message: "voter $voter lost its Raft state and cannot vote until it is added again", Command: "heartbeat leads"},
	"lead_no_leader": {Severity: component.Critical, Subject: "lead",
		Message: "lead $lead has no leader: $reason", Command: "heartbeat leads"},
	"lead_no_eligible_host": {Severity: component.Critical, Subject: "lead",
		Message: "lead $lead has no leader: no eligible host is a candidate: $eligible", Command: "heartbeat leads"},
	"job_failed": {Severity: component.Warning, Subject: "lead",
		Message: "job $lead failed on $host with exit code $exit_code", Command: "heartbeat leads"},
	"job_interrupted": {Severity: component.Warning, Subject: "lead",
		Message: "job $lead was interrupted on $host", Command: "heartbeat leads"},
	"job_overdue": {Severity: component.Warning, Subject: "lead",
		Message: "job $lead is overdue; it last started at $last_start", Command: "heartbeat leads"},
})

const (
	stalledDisk  = 5 * time.Second
	stalledFence = 30 * time.Second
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
	k.mu.Lock()
	defer k.mu.Unlock()
	k.readBoards()
	now, b := k.now(), &k.bench
	switch {
	case b.trouble != nil:
		problems = append(problems, problem("voter_failed", "voter", k.cfg.Name, "error", b.trouble.Error()))
	case b.saver.done != nil && now-b.saver.began > stalledDisk:
		text := fmt.Sprintf("a write to %s has not completed in %v", b.disk, stalledDisk)
		problems = append(problems, problem("voter_failed", "voter", k.cfg.Name, "error", text))
	case k.lostState():
		command := votersCommand(k.voters.Current.Members, "", "")
		problems = append(problems, problem("voter_state_lost", "voter", k.cfg.Name, "command", command))
	case k.voters.Current == nil && len(k.wants) > 0:
		problems = append(problems, problem("no_voters"))
	}
	for _, w := range k.wants {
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
	for _, a := range b.voter.List(now) {
		switch {
		case a.Cause == "" || !b.voter.Settled(now, a.Lead):
		case a.Cause == lead.NotEligible:
			problems = append(problems, problem("lead_no_eligible_host", "lead", a.Lead, "eligible", strings.Join(eligible(a), ",")))
		default:
			problems = append(problems, problem("lead_no_leader", "lead", a.Lead, "reason", Vacancy(a)))
		}
		if a.Record != nil {
			problems = append(problems, jobProblems(a.Lead, a.Record.Run)...)
		}
	}
	return problems
}

func jobProblems(name string, run lead.Run) (problems []component.Problem) {
	switch run.State {
	case lead.Failed:
		problems = append(problems, problem("job_failed", "lead", name, "node", run.Node, "exit_code", strconv.Itoa(run.ExitCode)))
	case lead.Interrupted, lead.Canceled:
		problems = append(problems, problem("job_interrupted", "lead", name, "node", run.Node))
	}
	if run.IsOverdue(time.Now()) {
		started := time.UnixMilli(run.Started).UTC().Format(time.RFC3339)
		problems = append(problems, problem("job_overdue", "lead", name, "last_start", started))
	}
	return problems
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
		return fmt.Sprintf("%s led last, and there is no candidate; start one, or run `heartbeat lead forget %s`", a.Row.Node, a.Lead)
	}
	return ""
}
