package tasks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/rs/zerolog"

	"heartbeat/cmd/heartbeat/internal/base/account"
	"heartbeat/cmd/heartbeat/internal/base/control"
	"heartbeat/cmd/heartbeat/internal/base/daemonlog"
	"heartbeat/cmd/heartbeat/internal/base/watchdog"
	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/cmd/heartbeat/internal/runners/leadrun"
	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
)

// The commands of the runner's control socket.
const (
	ListCommand    = "list"    // returns a Listing
	ReloadCommand  = "reload"  // returns Changes
	RestartCommand = "restart" // takes a task's name, and returns Changes
	StartCommand   = "start"   // takes a job's name, and returns RunResult
)

// Listing is the state of a runner.
type Listing struct {
	Tasks []Status `json:"tasks"`
	// Problems are those of the declarations that the runner could not load when it started.
	Problems []string `json:"problems,omitempty"`
}

// Failing returns the names of the failing tasks.
func (l *Listing) Failing() (names []string) {
	for _, s := range l.Tasks {
		if s.State == Failing {
			names = append(names, s.Name)
		}
	}
	return names
}

// Changes lists the tasks that a command has affected.
type Changes struct {
	Started   []string `json:"started,omitempty"`
	Restarted []string `json:"restarted,omitempty"`
	Stopped   []string `json:"stopped,omitempty"`
	// Deferred are changed jobs whose current run continues. The change applies to their next one.
	Deferred []string `json:"deferred,omitempty"`
}

// Daemon is what Run needs beside the Options.
type Daemon struct {
	Control string // path of the control socket
	Stderr  io.Writer
	// Watchdog, unless 0, is requested from systemd if the unit has no WatchdogSec.
	Watchdog time.Duration
	// Agent returns a new client for reporting the tasks' health.
	Agent func() (*httpapi.Client, error)
}

type runner struct {
	opts   *Options
	log    zerolog.Logger
	output io.Writer
	loops  watchdog.Watchdog

	changing sync.Mutex // held while tasks are stopped and started; taken before mu

	mu       sync.Mutex
	tasks    map[string]*supervisor // written with changing and mu
	problems []string
}

// Run runs the declared tasks until quit ends, and then stops them. An invalid declaration does not keep others from
// starting: after a reboot, a mistake in a hook must not cost the virtual IP.
func Run(quit context.Context, o *Options, d Daemon) error {
	alive, exit := context.WithCancel(context.WithoutCancel(quit))
	defer exit()
	ctx, stop := context.WithCancel(alive)
	defer stop()
	logs := daemonlog.New(d.Stderr)
	defer logs.Close()
	r := &runner{opts: o, log: zerolog.New(logs).With().Timestamp().Logger(), output: d.Stderr, tasks: map[string]*supervisor{}}
	hup := make(chan os.Signal, 1)
	signal.Notify(hup, syscall.SIGHUP)
	defer signal.Stop(hup)
	if err := os.MkdirAll(filepath.Dir(d.Control), 0o700); err != nil {
		return fmt.Errorf("cannot create the control socket: %w", err)
	}
	ln, err := control.Listen(ctx, d.Control)
	if err != nil {
		return err
	}
	declared, err := o.read()
	if err != nil {
		r.problems = strings.Split(err.Error(), "\n")
		r.log.Error().Strs("problems", r.problems).Msg("some tasks were not loaded: fix their files, then reload")
	}
	r.apply(ctx, declared, wallClock().Add(-catchUp))
	if err == nil { // a hook whose file is invalid resumes once that is fixed
		o.dropStates(r.hasHook)
	}

	var work sync.WaitGroup
	work.Go(func() {
		control.Serve(ctx, ln, control.Handlers{
			ListCommand:    func(context.Context, string) (any, error) { return r.list(), nil },
			ReloadCommand:  func(ctx context.Context, _ string) (any, error) { return r.reload(ctx) },
			RestartCommand: func(ctx context.Context, name string) (any, error) { return r.restart(ctx, name) },
			StartCommand:   r.startJob,
		})
	})
	work.Go(func() { r.reportHealth(ctx, d.Agent) })
	work.Go(func() { r.declare(ctx, d.Agent) })
	if address := os.Getenv("NOTIFY_SOCKET"); address != "" {
		ready, timeout := watchdog.Ready, watchdog.SystemdTimeout()
		if timeout == 0 && d.Watchdog > 0 {
			timeout = d.Watchdog
			ready += "\n" + watchdog.Timeout(timeout)
		}
		if err := control.Notify(address, ready); err != nil {
			r.log.Warn().Err(err).Msg("cannot notify the service manager")
		}
		if timeout > 0 {
			go r.loops.Feed(alive, timeout, r.log, func() { _ = control.Notify(address, watchdog.Heartbeat) })
		}
	}
	work.Go(func() {
		<-quit.Done()
		r.finishJobs()
		stop()
	})
	for ctx.Err() == nil {
		select {
		case <-hup:
			_, _ = r.reload(ctx) // it logs its result
		case <-ctx.Done():
		}
	}
	work.Wait()
	r.stop(slices.Collect(maps.Keys(r.tasks)))
	r.log.Info().Msg("all tasks have stopped")
	return nil
}

// finishJobs stops each job once its command does not run, for up to leadrun.JobWait. The other tasks keep serving.
func (r *runner) finishJobs() {
	for began, told := time.Now(), false; time.Since(began) < leadrun.JobWait; told = true {
		var busy []string
		for _, s := range r.supervisors() {
			s.update(func(*history) {
				if s.busy() {
					busy = append(busy, s.task().name)
				} else if s.task().kind == job {
					s.cancel()
				}
			})
		}
		if len(busy) == 0 {
			return
		}
		if !told {
			r.log.Info().Strs("jobs", busy).Stringer("at_most", leadrun.JobWait).
				Msg("waiting for running jobs before stopping; heartbeat tasks restart NAME interrupts one")
		}
		time.Sleep(20 * time.Millisecond)
	}
	r.log.Warn().Msg("interrupting the jobs that are still running")
}

func (r *runner) list() Listing {
	r.mu.Lock()
	defer r.mu.Unlock()
	l := Listing{Tasks: []Status{}, Problems: r.problems}
	for _, name := range slices.Sorted(maps.Keys(r.tasks)) {
		s := r.tasks[name].status(time.Now())
		s.User = cmp.Or(s.User, ownName())
		l.Tasks = append(l.Tasks, s)
	}
	return l
}

var ownName = sync.OnceValue(func() string { return account.Self().Name })

func (r *runner) reload(ctx context.Context) (Changes, error) {
	r.changing.Lock()
	defer r.changing.Unlock()
	requested := wallClock()
	declared, err := r.opts.read()
	// A task that keeps running is not checked again: its own failure must not block changes to the others.
	changed := slices.DeleteFunc(slices.Clone(declared.Tasks), r.runs)
	if err = cmp.Or(config.Join(err, r.opts.check(ctx, changed)), ctx.Err()); err != nil {
		r.log.Error().Strs("problems", strings.Split(err.Error(), "\n")).Msg("the reload failed, and nothing has changed")
		return Changes{}, err
	}
	changes := r.apply(ctx, declared, requested)
	r.opts.dropStates(r.hasHook)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.problems = nil
	return changes, nil
}

func (r *runner) hasHook(name string) bool {
	s := r.tasks[name]
	return s != nil && s.task().kind == hook
}

func (r *runner) runs(t *Task) bool {
	s := r.tasks[t.name]
	return s != nil && s.task().same(t)
}

// apply stops tasks before it starts any, because a renamed task may use the same address or file. New jobs
// get the runs after since.
func (r *runner) apply(ctx context.Context, declared Declarations, since time.Time) (c Changes) {
	var start []*Task
	removed := maps.Clone(r.tasks)
	for _, t := range declared.Tasks {
		delete(removed, t.name)
		switch {
		case r.runs(t):
			continue
		case r.tasks[t.name] == nil:
			c.Started = append(c.Started, t.name)
		case r.tasks[t.name].redeclare(t):
			c.Deferred = append(c.Deferred, t.name)
			continue
		default:
			c.Restarted = append(c.Restarted, t.name)
		}
		start = append(start, t)
	}
	c.Stopped = slices.Sorted(maps.Keys(removed))
	r.stop(slices.Concat(c.Stopped, c.Restarted))
	r.mu.Lock()
	maps.DeleteFunc(r.tasks, func(name string, _ *supervisor) bool { return removed[name] != nil })
	r.mu.Unlock()
	for _, t := range start {
		r.start(ctx, t, since)
	}
	for _, warning := range declared.Warnings() {
		r.log.Warn().Msg(warning)
	}
	if len(declared.Ignored) > 0 {
		r.log.Info().Strs("files", declared.Ignored).Msg("ignoring files that do not end in .yaml, .yml or .json")
	}
	r.log.Info().Strs("started", c.Started).Strs("restarted", c.Restarted).Strs("stopped", c.Stopped).
		Strs("after_current_run", c.Deferred).Msg("loaded the tasks")
	return c
}

func (r *runner) find(name string) (*supervisor, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.tasks[name]; s != nil {
		return s, nil
	}
	return nil, fmt.Errorf("there is no task %q%s", name, gossip.Nearest(name, slices.Sorted(maps.Keys(r.tasks))))
}

func (r *runner) restart(ctx context.Context, name string) (Changes, error) {
	r.changing.Lock()
	defer r.changing.Unlock()
	s, err := r.find(name)
	if err != nil {
		return Changes{}, err
	}
	r.log.Info().Str("task", name).Msg("restarting the task on request")
	r.stop([]string{name})
	if ctx.Err() != nil {
		return Changes{}, errors.New("the runner is stopping")
	}
	r.start(ctx, s.task(), wallClock())
	return Changes{Restarted: []string{name}}, nil
}

// start replaces a stopped supervisor, if there is one. A job then continues where that one was, so that a run between
// the two is not skipped.
func (r *runner) start(ctx context.Context, t *Task, since time.Time) {
	var h history
	if old := r.tasks[t.name]; old != nil && t.kind == job && old.task().sameSchedule(t) {
		old.update(func(before *history) { h.due = before.due })
		if since = wallClock().Add(-catchUp); old.handled.After(since) {
			since = old.handled
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	s := &supervisor{
		opts: r.opts, log: r.log.With().Str("task", t.name).Logger(), output: r.output,
		ctx: ctx, cancel: cancel, done: make(chan struct{}), handled: since, h: h, loop: r.loops.Loop("job " + t.name),
		reschedule: func() {},
	}
	s.declared.Store(t)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tasks[t.name] = s
	go s.supervise(ctx)
}

func (r *runner) stop(names []string) {
	for _, name := range names {
		r.tasks[name].cancel()
	}
	for _, name := range names {
		<-r.tasks[name].done
	}
}
