package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/task"
	"heartbeat/gossip/internal/tasks"
)

// FeatureTasks means that the node accepts task reports and ReleaseRequest.Failed.
const FeatureTasks = tasks.Name

// TaskReport is the body of POST /v1/tasks. It tells the cluster what a program on this host is meant to do, and
// whether it can. It is valid for 30 s.
type TaskReport struct {
	// Source identifies the program, in up to 256 bytes. A report replaces the previous one of its source.
	Source string `json:"source"`
	// Tasks are all tasks of the source. An empty list withdraws them.
	Tasks []ReportedTask `json:"tasks"`
	// Stopped means that the program is exiting on request.
	Stopped bool `json:"stopped,omitempty"`
}

// ReportedTask is one task on the reporting host. All members can read it, so it must not contain secrets.
type ReportedTask struct {
	// Name is that of the lead for the kinds "virtual IP", "leader" and "job".
	Name string `json:"name"`
	// Kind is one of those, "template", "hook", "releaser", or "runner" for the task runner itself.
	Kind string `json:"kind"`
	// Addresses are those of a virtual IP, without prefix lengths.
	Addresses []string `json:"addresses,omitempty"`
	// Schedule is that of a job. Hosts compare it as text, unless they have RunTimes for the same year.
	Schedule string `json:"schedule,omitempty"`
	// RunTimes is a year, a colon, and a hash of the times at which the schedule runs the job in that year.
	RunTimes string `json:"run_times,omitempty"`
	// HostZone describes the host's time zone, if the schedule names none.
	HostZone string `json:"host_zone,omitempty"`
	// Due is the job's earliest scheduled time for which the program knows of no run.
	Due *time.Time `json:"due,omitempty"`
	// Grace is how long after Due the job is overdue, unless a run has started.
	Grace string `json:"grace,omitempty"`
	// OwnLimit means that the job is overdue by the limit of its last run, if it has had one, and not by Due.
	OwnLimit bool `json:"own_limit,omitempty"`
	// Blocked says why the task waits, such as for a drained service. That alone is no problem.
	Blocked string `json:"blocked,omitempty"`
	// Failure says why its work fails.
	Failure string `json:"failure,omitempty"`
	// UnknownService is a service that the task names and that does not exist.
	UnknownService string `json:"unknown_service,omitempty"`
}

// TaskStatus is a declared lead, virtual IP, job or template across the cluster.
type TaskStatus struct {
	Name string `json:"name"`
	// Kind is "virtual IP", "leader", "job" or "template".
	Kind string `json:"kind"`
	// Served is true if the lead has a working leader, the job is not overdue and its last run has not failed, or the
	// template is current on every host that runs it.
	Served bool `json:"served"`
	// Hosts have declared it.
	Hosts []TaskHost `json:"hosts"`
}

// TaskHost is the state of a task on one host.
type TaskHost struct {
	Node string `json:"node"`
	// Reason says why the host is not a candidate, or cannot do the work. It is empty if it can.
	Reason string `json:"reason,omitempty"`
}

// ReportTasks tells the cluster about a program's tasks. Repeat it every few seconds.
func (c *Client) ReportTasks(ctx context.Context, report TaskReport) error {
	return c.call(ctx, c.timeout, http.MethodPost, "/v1/tasks", nil, report, &struct{}{})
}

func (s *Server) tasksAPI() capability {
	return capability{feature: FeatureTasks, routes: []route{post[TaskReport, struct{}]("/v1/tasks", accessApp, s.postTasks)}}
}

func (s *Server) postTasks(w http.ResponseWriter, r *http.Request) error {
	var req TaskReport
	if err := readBody(r, &req); err != nil {
		return err
	}
	if req.Source == "" || len(req.Source) > 256 {
		return badRequest("source must have 1 to 256 bytes", "name the reporting program")
	}
	report := tasks.Report{Stopped: req.Stopped}
	for _, t := range req.Tasks {
		grace, err := readSpan("grace", t.Grace, 0, maxRunSpan)
		if err != nil {
			return err
		}
		if t.Name == "" || t.Kind == "" {
			return badRequest("a task has no name or no kind", "see docs/reference/api.md")
		}
		report.Tasks = append(report.Tasks, tasks.Local{Due: *cmp.Or(t.Due, new(time.Time)), Grace: grace, Task: task.Task{
			Name: t.Name, Kind: t.Kind, Addresses: t.Addresses, Schedule: t.Schedule, OwnLimit: t.OwnLimit,
			Blocked: t.Blocked, Failure: t.Failure, Unknown: t.UnknownService, RunTimes: t.RunTimes, HostZone: t.HostZone,
		}})
	}
	registry, err := componentOf[*tasks.Registry](s, FeatureTasks)
	if err != nil {
		return err
	}
	if err := registry.Set(req.Source, report); err != nil {
		if s.cfg.Node.Info().Left {
			return err
		}
		return badRequest(err.Error(), "run fewer tasks or services on this host")
	}
	WriteJSON(w, struct{}{})
	return nil
}

func (s *Server) declared() []task.Declared {
	if registry, err := componentOf[*tasks.Registry](s, FeatureTasks); err == nil {
		return registry.All()
	}
	return nil
}

func toTaskHosts(d task.Declared) (hosts []TaskHost) {
	for _, h := range d.Hosts {
		hosts = append(hosts, TaskHost{Node: h.Node, Reason: h.Reason()})
	}
	return hosts
}

func (s *Server) taskStatuses(leads []Lead) []TaskStatus {
	out := []TaskStatus{}
	for _, d := range s.declared() {
		t := d.Task()
		one := TaskStatus{Name: t.Name, Kind: t.Kind, Hosts: toTaskHosts(d)}
		switch i := slices.IndexFunc(leads, func(l Lead) bool { return l.Name == t.Name }); {
		case t.Kind == task.Template && d.Active():
			one.Served = !d.Any(func(h task.Host) bool { return !h.Stopped && h.Reason() != "" })
		case !t.IsLead() || i < 0 && !d.Any(func(h task.Host) bool { return !h.Stopped }):
			continue
		case i < 0:
		case t.Kind == task.Job:
			l := leads[i]
			one.Served = l.Missed == nil && l.Cause != LeadCauseNoQuorum &&
				(l.Run == nil || !l.Run.Overdue && (l.Run.State == RunSucceeded || l.Run.State == RunRunning))
		default:
			one.Served = leads[i].Holder != "" && !d.Failing()
		}
		out = append(out, one)
	}
	return out
}
