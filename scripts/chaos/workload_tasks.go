//go:build linux

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"time"
)

// Key is the scheduled time of the run.
const (
	kindTaskStart = "task-start" // the job was executed on Host. The event has no time
	kindTaskDue   = "task-due"   // that time has come. Value is 1 if a host with a fast clock has executed the run already
)

const (
	taskEvery   = 4 * time.Second
	declaredJob = "declared"
	runnerUnit  = "tasks"
)

// needRunner starts the host's task runner unless another workload has. Declare tasks before any workload starts.
func (h *host) needRunner() {
	h.mu.Lock()
	installed := h.units[runnerUnit] != nil
	h.mu.Unlock()
	if !installed {
		h.install(runnerUnit, time.Second, h.program, "tasks", "run",
			"--dir", filepath.Join(h.dir, "tasks"), "--control", filepath.Join(h.dir, "tasks.sock"))
	}
}

// taskScript finds the scheduled time in the command line of `lead run`, which is the parent of its supervisor.
const taskScript = `read -r _ _ _ run _ </proc/$PPID/stat
due=$(grep -aoE -m1 '[0-9-]{10}T[0-9:]{8}Z' /proc/$run/cmdline) || exit
printf '\036{"kind":"` + kindTaskStart + `","host":"%s","key":"%s"}\n' "$1" "$due" >>"$2"; sleep 0.3`

// tasksWorkload declares one job on every host, as docs/features/tasks.md does, and leaves the scheduling to the task
// runner.
func tasksWorkload() *workload {
	return &workload{
		name: "tasks",
		configure: func(c *cluster) {
			for _, h := range c.hosts {
				declaration, err := json.Marshal(map[string]any{"jobs": map[string]any{declaredJob: map[string]any{
					"schedule": fmt.Sprintf("*/%d * * * * *", taskEvery/time.Second),
					"command":  []string{"sh", "-c", taskScript, "task", h.name, historyFile().Name()},
					"env":      map[string]string{"HEARTBEAT_ADDRESS": h.api.Address()},
				}}})
				must(err)
				h.writeConfig("tasks/job.json", string(declaration))
			}
		},
		start: func(c *cluster) {
			c.needVoters()
			for _, h := range c.hosts {
				h.needRunner()
			}
			go recordDueTasks(c.history)
		},
		recovered:     func(_ []string, calm history) (time.Duration, error) { return taskRuns(calm) },
		recoveryLimit: 3**lease + 20*time.Second,
		progress: func(o outage) (bool, error) {
			_, err := taskRuns(o.events)
			return o.runsAreDue(), err
		},
		progressLimit: 3**lease + 20*time.Second,
		invariants:    checkTasks,
	}
}

func recordDueTasks(reader *historyReader) {
	started := map[string]uint64{}
	for seen := 0; ; {
		due := time.Now().Truncate(taskEvery).Add(taskEvery)
		time.Sleep(time.Until(due) - 100*time.Millisecond) // so that this event precedes the run
		h := reader.read()
		for _, e := range h[seen:].of(kindTaskStart) {
			started[e.Key] = 1
		}
		key := due.UTC().Format(time.RFC3339)
		record(event{Kind: kindTaskDue, Key: key, Value: started[key]})
		seen = len(h)
		time.Sleep(time.Until(due))
	}
}

// taskRuns returns when the first of two runs was due that were executed. One alone could be a runner's last.
func taskRuns(period history) (time.Duration, error) {
	var executed history
	starts := period.of(kindTaskStart)
	for _, due := range period.of(kindTaskDue) {
		if due.Value == 1 || starts.last(kindTaskStart, due.Key).Kind != "" {
			executed = append(executed, due)
		}
	}
	if len(executed) < 2 {
		return 0, errors.New("the declared job did not run twice")
	}
	return executed[0].At, nil
}

func checkTasks(h history, f *findings) {
	ranOn, missed := map[string]string{}, 0
	for _, e := range h.of(kindTaskStart) {
		if first := ranOn[e.Key]; first != "" {
			f.violation("the run of %s ran twice, on %s and %s", e.Key, first, e.Host)
		}
		ranOn[e.Key] = e.Host
	}
	for _, due := range h.of(kindTaskDue) {
		if ranOn[due.Key] == "" {
			missed++
		}
	}
	checkNoRunSkipped(h, ranOn, f)
	f.note("%d runs; %d scheduled times had none", len(ranOn), missed)
}

// checkNoRunSkipped requires every run between two punctual ones without a fault. After a late run, a host may skip.
func checkNoRunSkipped(h history, ranOn map[string]string, f *findings) {
	var clock time.Duration
	var due event
	var calm, punctual bool
	var skipped []string
	for _, e := range h {
		switch clock = max(clock, e.At); {
		case e.Kind == kindHealed, e.Kind == kindFault:
			calm, punctual, due, skipped = e.Kind == kindHealed || e.Key == quietRound, false, event{}, nil
		case e.Kind == kindTaskDue:
			if due = e; punctual && ranOn[e.Key] == "" {
				skipped = append(skipped, e.Key)
			}
		case e.Kind == kindTaskStart:
			if punctual = calm && e.Key == due.Key && clock-due.At < taskEvery/2; punctual && skipped != nil {
				f.violation("the runs of %v were skipped without a fault", skipped)
			}
			skipped = nil
		}
	}
}
