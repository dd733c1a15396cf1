//go:build system

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

const defaultLease = 10 * time.Second

// workerWatch samples in which pods the application's leader-only command runs.
type workerWatch struct {
	cmdline string

	mu       sync.Mutex
	apps     map[string]processID // the first process of each pod's application container
	leader   string               // the pod
	process  string
	seen     time.Time
	starts   int
	longest  time.Duration // without a worker
	overlaps int
}

func (w *workerWatch) sample() {
	w.mu.Lock()
	defer w.mu.Unlock()
	works := func(path string) bool {
		cmdline, _ := os.ReadFile(path) // the process may have exited
		return string(cmdline) == w.cmdline
	}
	if w.starts > 0 {
		w.longest = max(w.longest, time.Since(w.seen))
	}
	for pod, app := range w.apps {
		if !app.exists() { // a host process that reuses the PID would show the workers of all pods
			continue
		}
		paths, _ := filepath.Glob("/proc/" + app.pid + "/root/proc/[0-9]*/cmdline")
		for _, path := range paths {
			if !works(path) {
				continue
			}
			if path != w.process {
				if w.starts++; works(w.process) {
					w.overlaps++
				}
			}
			w.leader, w.process, w.seen = pod, path, time.Now()
		}
	}
}

// await returns the pod in which the command runs now, and how often it has started anywhere.
func (w *workerWatch) await(t *testing.T) (leader string, starts int) {
	began := time.Now()
	eventually(t, func() error {
		w.mu.Lock()
		defer w.mu.Unlock()
		if leader, starts = w.leader, w.starts; w.seen.Before(began) {
			return errors.New("the application runs nowhere")
		}
		return nil
	})
	return leader, starts
}

func watchWorkers(t *testing.T, leadRun []string) *workerWatch {
	command := leadRun[slices.Index(leadRun, "--")+1:]
	w := &workerWatch{cmdline: strings.Join(command, "\x00") + "\x00", apps: map[string]processID{}}
	go func(ctx context.Context) {
		for tick := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-tick {
			w.sample()
		}
	}(t.Context())
	return w
}

// The rollouts ignore minReadySeconds, so that readiness alone has to protect the majority.
func TestStatefulSetRollout(t *testing.T) {
	testtier.System(t)
	k := newKubelet(t, "StatefulSet")
	t.Parallel()
	workers, pods := watchWorkers(t, k.pod.Containers[0].Command), make([]*runningPod, 3)
	start := func(i int) {
		pods[i] = k.start(fmt.Sprint("heartbeat-", i), true)
		pid := k.must(time.Minute, "docker", "inspect", "-f", "{{.State.Pid}}", pods[i].containers[1])
		workers.mu.Lock()
		defer workers.mu.Unlock()
		workers.apps[pods[i].name] = identify(strings.TrimSpace(pid))
	}
	roll := func(ordinals ...int) {
		for _, i := range ordinals {
			k.stop(pods[i])
			start(i)
			eventually(t, k.readiness(pods[i], http.StatusOK))
		}
	}
	startUnready := func(i int) {
		start(i)
		eventually(t, k.pod.all()[0].Liveness.expect(pods[i].ip, http.StatusOK))
		for began := time.Now(); time.Since(began) < defaultLease; <-time.After(20 * time.Millisecond) {
			k.check(k.readiness(pods[i], http.StatusServiceUnavailable)())
		}
	}
	for i := range pods {
		start(i)
	}
	k.bootstrap(pods[0])
	workers.await(t)

	old, next := strings.Trim(k.keyring, "[]"), k.newKey()
	for _, keys := range []string{old + "," + next, next + "," + old, next} {
		k.keyring = "[" + keys + "]"
		roll(2, 1, 0)
	}

	// A rollout that changes the cluster's name stops at its first pod, which keeps its vote for the way back.
	namespace := k.namespace
	k.namespace = "other"
	k.stop(pods[2])
	startUnready(2)
	workers.await(t)
	k.namespace = namespace
	roll(2)

	// The next rollout's first pod comes back with an empty volume.
	k.stop(pods[2])
	leader, starts := workers.await(t)
	delete(k.claims, pods[2].name)
	startUnready(2)
	k.check(k.exec(pods[0].containers[0], setPodVoters))
	eventually(t, k.readiness(pods[2], http.StatusOK))
	if now, after := workers.await(t); after != starts {
		pod := pods[slices.IndexFunc(pods, func(p *runningPod) bool { return p.name == leader })]
		warnings := k.must(time.Minute, "sh", "-c", `docker logs -t "$0" 2>&1 | grep warning | tail -n 3`, pod.containers[1])
		t.Errorf("the lost volume restarted the application: it ran in %s, and runs in %s\n%s", leader, now, warnings)
	}
	roll(1, 0)
	workers.await(t)

	workers.mu.Lock()
	t.Logf("%d leaders, %d overlaps, longest gap %v", workers.starts, workers.overlaps, workers.longest)
	if workers.overlaps > 0 || workers.longest > defaultLease {
		t.Errorf("want no overlap, and no gap over %v", defaultLease)
	}
	workers.mu.Unlock()

	k.stop(pods[2])
	k.stop(pods[1])
	k.stop(pods[0])
	startUnready(0) // it has met nobody
	start(1)
	eventually(t, k.readiness(pods[0], http.StatusOK))
	k.stop(pods[1])
	k.check(k.readiness(pods[0], http.StatusOK)()) // it needs no quorum
}
