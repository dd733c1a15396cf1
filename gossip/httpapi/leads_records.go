package httpapi

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"heartbeat/gossip/internal/election"
	"heartbeat/gossip/internal/election/lead"
)

// States of a LeadRun.
const (
	RunRunning     = "running"
	RunSucceeded   = "succeeded"
	RunFailed      = "failed"
	RunInterrupted = "interrupted" // it was stopped, or its node lost the lead without reporting an end
	RunCanceled    = "canceled"    // its command was never executed, so any node may still start it
)

// LeadRun is a run of a scheduled job. Of a named run before the last, only ID and State are known.
type LeadRun struct {
	// ID is empty for an unnamed run.
	ID   string `json:"id"`
	Node string `json:"node"`
	// Term is the fencing token under which the run started.
	Term    uint64 `json:"term"`
	Attempt int    `json:"attempt"`
	// State is one of RunRunning to RunCanceled.
	State string `json:"state"`
	// Confirmed is true once the node has reported that the command was executed. A run is recorded before that.
	Confirmed bool `json:"confirmed"`
	// Started and Ended are on the voters' clocks. Ended and ExitCode are null unless the node has reported them.
	Started  *time.Time `json:"started"`
	Ended    *time.Time `json:"ended"`
	ExitCode *int       `json:"exit_code"`
	// Overdue is true if the next run should have started by now.
	Overdue bool `json:"overdue"`
	// OverdueMS is the time from this run's start within which the next should start, as this run was given it.
	OverdueMS float64 `json:"overdue_ms,omitempty"`
	// StartedBy is the API client that started the run, named as in the audit log. It is empty if that is unknown.
	StartedBy string `json:"started_by,omitempty"`
}

// StartRunRequest is the body of POST /v1/leads/{name}/run/start. It can be repeated after an error.
type StartRunRequest struct {
	// Term is the leader's fencing token. With 0 nothing is written: the response only has the run that covers this
	// invocation, if any.
	Term uint64 `json:"term,omitempty"`
	// Run names the run, in up to 128 bytes. The voters never repeat a name of the same lead. A name that is an
	// RFC 3339 time is refused before that time, and when it is older than all remembered times. Any other name is
	// refused if its run succeeded over a day ago (or Keep, if that is longer), or before the lead's last 33 runs.
	Run string `json:"run,omitempty"`
	// Keep applies to an unnamed run: it covers all invocations that began until Keep after its end, or after the end
	// of its lease if it was interrupted.
	Keep string `json:"keep,omitempty"`
	// Age is how long ago this invocation began.
	Age string `json:"age,omitempty"`
	// Attempt n+1 repeats attempt n if that failed or was interrupted. The default is 1.
	Attempt int `json:"attempt,omitempty"`
	// Overdue makes the cluster report a problem if the next run does not start within this time.
	Overdue string `json:"overdue,omitempty"`
}

// ConfirmRunRequest is the body of POST /v1/leads/{name}/run/confirm: the command has been executed.
type ConfirmRunRequest struct {
	// Term and Attempt are those of the started run.
	Term    uint64 `json:"term"`
	Attempt int    `json:"attempt,omitempty"`
}

// FinishRunRequest is the body of POST /v1/leads/{name}/run/finish. It is accepted even after the lease was lost,
// unless a later run or attempt has started.
type FinishRunRequest struct {
	// Term and Attempt are those of the started run.
	Term     uint64 `json:"term"`
	Attempt  int    `json:"attempt,omitempty"`
	ExitCode int    `json:"exit_code,omitempty"`
	// Interrupted means that the caller stopped the command.
	Interrupted bool `json:"interrupted,omitempty"`
	// Canceled means that the command was never executed. It also withdraws a start whose outcome is unknown.
	Canceled bool `json:"canceled,omitempty"`
}

// RunAnswer is the response to a request about a run.
type RunAnswer struct {
	// Started is true if the caller of run/start must execute the command now.
	Started bool `json:"started"`
	// Run is the run that the invocation belongs to; null if there is none.
	Run *LeadRun `json:"run"`
}

// EligibleRequest is the body of POST /v1/leads/{name}/eligible. The voters grant the lead only to these nodes.
type EligibleRequest struct {
	// Term is the leader's fencing token.
	Term uint64 `json:"term"`
	// Nodes are the 1 to 16 nodes that hold every acknowledged write.
	Nodes []string `json:"nodes"`
	// Position describes the data that all of them have, in up to 64 bytes. The voters only store it, so that the next
	// leader can detect that its copy was replaced or restored from a backup.
	Position string `json:"position,omitempty"`
}

// OverrideRequest is the body of POST /v1/leads/{name}/override, which replaces the eligible set of a lead that has no
// leader.
type OverrideRequest struct {
	// Nodes are 1 to 16 nodes. Naming one that lacks acknowledged writes loses them.
	Nodes []string `json:"nodes"`
}

var runStates = map[lead.RunState]string{
	lead.Running: RunRunning, lead.Succeeded: RunSucceeded, lead.Failed: RunFailed, lead.Interrupted: RunInterrupted,
	lead.Canceled: RunCanceled,
}

func toLeadRun(r lead.Run) *LeadRun {
	if r.State == 0 {
		return nil
	}
	out := &LeadRun{
		ID: r.ID, Node: r.Node, Term: r.Term, Attempt: r.Attempt, State: runStates[r.State], StartedBy: r.Caller,
		Confirmed: r.Confirmed || r.State == lead.Succeeded || r.State == lead.Failed, Overdue: r.IsOverdue(time.Now()),
		OverdueMS: millis(r.Overdue),
	}
	if r.Term != 0 {
		out.Started = new(time.UnixMilli(r.Started).UTC())
	}
	if r.Reported {
		out.Ended = new(time.UnixMilli(r.Ended).UTC())
	}
	if r.Reported && (r.State == lead.Succeeded || r.State == lead.Failed) {
		out.ExitCode = &r.ExitCode
	}
	return out
}

// maxRunSpan bounds the durations of a run.
const maxRunSpan = 10 * 366 * 24 * time.Hour

func (s *Server) postStartRun(w http.ResponseWriter, r *http.Request) error {
	var req StartRunRequest
	err := readBody(r, &req)
	span := func(field, text string) (d time.Duration) {
		if err == nil {
			d, err = readSpan(field, text, 0, maxRunSpan)
		}
		return d
	}
	write := lead.Write{
		Op: lead.StartRun, Age: span("age", req.Age),
		Run: lead.Run{ID: req.Run, Attempt: req.Attempt, Keep: span("keep", req.Keep), Overdue: span("overdue", req.Overdue)},
	}
	if err != nil {
		return err
	}
	caller := recorderOf(w).caller.String()
	write.Run.Caller = strings.ToValidUTF8(caller[:min(len(caller), lead.MaxCaller)], "")
	return s.writeRecord(w, r, req.Term, write)
}

func (s *Server) postConfirmRun(w http.ResponseWriter, r *http.Request) error {
	var req ConfirmRunRequest
	if err := readBody(r, &req); err != nil {
		return err
	}
	return s.writeAsLeader(w, r, req.Term, lead.Write{Op: lead.FinishRun, Run: lead.Run{Attempt: req.Attempt, State: lead.Running}})
}

func (s *Server) postFinishRun(w http.ResponseWriter, r *http.Request) error {
	var req FinishRunRequest
	if err := readBody(r, &req); err != nil {
		return err
	}
	end := lead.Run{Attempt: req.Attempt, State: lead.Succeeded, ExitCode: req.ExitCode}
	switch {
	case req.Canceled:
		end.State = lead.Canceled
	case req.Interrupted:
		end.State = lead.Interrupted
	case req.ExitCode != 0:
		end.State = lead.Failed
	}
	return s.writeAsLeader(w, r, req.Term, lead.Write{Op: lead.FinishRun, Run: end})
}

func (s *Server) postEligible(w http.ResponseWriter, r *http.Request) error {
	var req EligibleRequest
	if err := readBody(r, &req); err != nil {
		return err
	}
	return s.writeAsLeader(w, r, req.Term, lead.Write{Op: lead.SetEligible, Eligible: req.Nodes, Position: req.Position})
}

func (s *Server) postOverride(w http.ResponseWriter, r *http.Request) error {
	var req OverrideRequest
	if err := readBody(r, &req); err != nil {
		return err
	}
	return s.writeRecord(w, r, 0, lead.Write{Op: lead.SetEligible, Eligible: req.Nodes})
}

func (s *Server) postForgetLead(w http.ResponseWriter, r *http.Request) error {
	if err := readNothing(r); err != nil {
		return err
	}
	return s.writeRecord(w, r, 0, lead.Write{Op: lead.Forget})
}

// writeAsLeader refuses token 0, which would make the write an operator's override.
func (s *Server) writeAsLeader(w http.ResponseWriter, r *http.Request, token uint64, write lead.Write) error {
	if token == 0 {
		return badRequest("term is missing", "send the fencing token of the lead's last event")
	}
	return s.writeRecord(w, r, token, write)
}

func (s *Server) writeRecord(w http.ResponseWriter, r *http.Request, token uint64, write lead.Write) error {
	if err := write.Check(); err != nil {
		return badRequest(err.Error(), "see docs/reference/api.md")
	}
	return s.askVoters(w, r, func(ctx context.Context, k *election.Manager) (any, error) {
		result, err := k.Write(ctx, r.PathValue("name"), token, write)
		if write.Op != lead.StartRun && write.Op != lead.FinishRun {
			return struct{}{}, err
		}
		return RunAnswer{Started: write.Op == lead.StartRun && result.Outcome == lead.Done, Run: toLeadRun(result.Run)}, err
	})
}

var (
	descLeadVacant = describe("lead_vacant", "On the Raft leader: 1 for each lead that should have a leader and has none.", "lead", "cause")
	descRunState   = describe("lead_run_state", "On the Raft leader: 1 for the state of each job's last run.", "lead", "state")
	descRunStart   = describe("lead_run_start_timestamp_seconds", "On the Raft leader: when each job's last run started.", "lead")
	descRunEnd     = describe("lead_run_end_timestamp_seconds", "On the Raft leader: when each job's last run ended, if it has.", "lead")
	descRunExit    = describe("lead_run_exit_code", "On the Raft leader: the exit code of each job's last run, if it has one.", "lead")

	recordMetrics = []*prometheus.Desc{descLeadVacant, descRunState, descRunStart, descRunEnd, descRunExit}
)

func collectRecord(m *scrape, l Lead) {
	if l.Cause != "" {
		m.gauge(descLeadVacant, 1, l.Name, l.Cause)
	}
	if l.Run == nil || l.Run.Started == nil {
		return
	}
	m.gauge(descRunState, 1, l.Name, l.Run.State)
	m.gauge(descRunStart, float64(l.Run.Started.UnixMilli())/1000, l.Name)
	if l.Run.Ended != nil {
		m.gauge(descRunEnd, float64(l.Run.Ended.UnixMilli())/1000, l.Name)
	}
	if l.Run.ExitCode != nil {
		m.gauge(descRunExit, float64(*l.Run.ExitCode), l.Name)
	}
}
