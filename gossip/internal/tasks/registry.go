// Package tasks tells the cluster what each host has declared, so that work that never starts is a problem too.
//
// Local programs report their tasks to the node, which gossips them. A healthy task's entry never changes: the time of
// a job's next run is gossiped only once it has passed without a run.
//
// Invariants:
//   - Every node derives the same problems from the same gossiped state and view.
//   - A report only describes. Nothing in it makes a node run anything.
//   - A node uses at most maxPages entries.
//
// The task runner, "lead run" and "render" are those programs. The Raft leader compares their declarations with its
// table, to find leads and jobs that never start.
package tasks

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/task"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/boards"
	"heartbeat/gossip/internal/component"
)

// Name is the component's feature name.
const Name = "tasks"

const (
	// MaxTasks bounds the tasks of all reports together. One runner has up to 256.
	MaxTasks = 1024
	// TTL is how long a report is valid.
	TTL = 30 * time.Second
	// startTime is how long a task counts as new.
	startTime = 10 * time.Second
	// catchUp is how long a runner that has just started gets to make up a run.
	catchUp = 15 * time.Second
	// keepStopped is how long a stopped runner's tasks are remembered, so that a run that it misses is noticed.
	keepStopped = 24 * time.Hour
)

// Local is a task as a program on this host reports it.
type Local struct {
	task.Task
	Due   time.Time     // a job's earliest scheduled time for which the program knows of no run
	Grace time.Duration // how long that run may take to start

	since time.Time
}

// Report is all tasks of one program.
type Report struct {
	Tasks   []Local
	Stopped bool // the program is exiting

	at time.Time
}

func (r *Report) has(kind string) bool {
	return slices.ContainsFunc(r.Tasks, func(t Local) bool { return t.Kind == kind })
}

// Config connects the registry to the other capabilities.
type Config struct {
	Kind    uint8                    // of its entries
	Leaders func() map[string]string // by lead, according to gossip
}

// Registry publishes this node's tasks and reads those of all members. It is safe for concurrent use.
type Registry struct {
	host   component.Host
	cfg    Config
	worker *wait.Worker

	mu      sync.Mutex
	reports map[string]*Report // by source
	posted  [][]byte
	err     error // of the last attempt to post

	reading  sync.Mutex
	slots    *boards.Snapshot // guarded by reading, like the two below
	version  uint64
	declared []task.Declared
}

// New returns a node's registry.
func New(h component.Host, cfg Config) *Registry {
	r := &Registry{host: h, cfg: cfg, reports: map[string]*Report{}}
	r.worker = wait.NewWorker(h.Go, r.step, nil)
	return r
}

// Component adds the registry to a node.
func (r *Registry) Component() component.Component {
	return component.Component{Name: Name, API: r, Problems: func() []component.Problem { return problems(r.All()) }}
}

// Set replaces the report of a source, and keeps it. After an error from the gossiped state, the node keeps trying.
func (r *Registry) Set(source string, report Report) error {
	defer r.worker.WakeUp()
	r.mu.Lock()
	defer r.mu.Unlock()
	now, total := time.Now(), len(report.Tasks)
	for other, o := range r.reports {
		if other != source {
			total += len(o.Tasks)
		}
	}
	if total > MaxTasks {
		return fmt.Errorf("this node would have %d tasks, and the limit is %d", total, MaxTasks)
	}
	old := cmp.Or(r.reports[source], new(Report))
	for i := range report.Tasks {
		t := &report.Tasks[i]
		t.since = now
		j := slices.IndexFunc(old.Tasks, func(o Local) bool { return o.Name == t.Name && o.Schedule == t.Schedule })
		if j < 0 {
			continue
		}
		if before := old.Tasks[j]; old.Stopped || now.Sub(old.at) > TTL {
			t.Missed = before.missed(now) // a new runner does not know what its predecessor has missed
		} else {
			t.Missed, t.since = before.Missed, before.since
		}
	}
	report.at = now
	if r.reports[source] = &report; len(report.Tasks) == 0 {
		delete(r.reports, source)
	}
	r.publish(now)
	return r.err
}

func (t Local) missed(now time.Time) int64 {
	if !t.Due.IsZero() && now.Sub(t.Due) > t.Grace && now.Sub(t.since) > catchUp {
		return max(t.Missed, t.Due.Unix())
	}
	return t.Missed
}

func (r *Registry) step(context.Context) (pause time.Duration, idle bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.publish(time.Now())
	return 2 * time.Second, len(r.reports) == 0 && r.err == nil
}

// current expires old reports, and returns the tasks as the cluster should see them.
func (r *Registry) current(now time.Time) (tasks []task.Task) {
	for _, source := range slices.Sorted(maps.Keys(r.reports)) {
		report := r.reports[source]
		age := now.Sub(report.at)
		gone := report.Stopped || age > TTL
		// The voters notice a silent candidate, but nothing else would notice a stale file.
		runner := report.has(task.Runner)
		remembered := runner || report.has(task.Template) && !report.Stopped
		if gone && (!remembered || age > keepStopped) {
			delete(r.reports, source)
			continue
		}
		for _, local := range report.Tasks {
			t := local.Task
			t.Missed, t.New = local.missed(now), t.IsLead() && now.Sub(local.since) < startTime
			switch {
			case !gone && (t.IsLead() || t.Kind == task.Template || t.Kind == task.Runner || t.Failure != ""):
			case t.Kind == task.Template && !runner:
				t.Blocked, t.Failure, t.Unknown = "", "its process is paused, hangs or was killed; restart it", ""
			case t.IsLead() || t.Kind == task.Template:
				t.Stopped, t.Blocked, t.Failure, t.Unknown = true, "the task runner is not running", "", ""
				if t.Kind == task.Template && report.Stopped && age > TTL { // longer than a restart takes
					t.Failure = "its file is not updated while the task runner is stopped; start heartbeat-tasks"
				}
			case t.Kind == task.Runner && !report.Stopped:
				t.Failure = "the task runner has stopped reporting; check that it is running"
			default:
				continue
			}
			tasks = append(tasks, t)
		}
	}
	slices.SortStableFunc(tasks, func(a, b task.Task) int { return strings.Compare(a.Name, b.Name) })
	return tasks
}

// publish writes the pages that have changed.
func (r *Registry) publish(now time.Time) {
	pages := encode(r.current(now))
	r.err = nil
	for len(r.posted) < len(pages) {
		r.posted = append(r.posted, nil)
	}
	for i, old := range r.posted {
		var page []byte
		if i < len(pages) {
			page = pages[i]
		}
		if slices.Equal(old, page) {
			continue
		}
		if err := r.host.Post(fmt.Sprint("tasks ", i), r.cfg.Kind, page); err != nil {
			r.err = fmt.Errorf("cannot gossip the tasks: %w", err)
			continue
		}
		r.posted[i] = page
	}
}
