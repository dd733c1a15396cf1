package tasks

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/base/task"
	"heartbeat/gossip/internal/boards/board"
	"heartbeat/gossip/internal/component"
)

type fakeHost struct {
	component.Host
	t       *testing.T
	mu      sync.Mutex
	entries map[string][]byte
	posts   int
}

func (h *fakeHost) Go(f func(context.Context)) bool { go f(h.t.Context()); return true }

func (h *fakeHost) Post(key string, _ uint8, body []byte) error {
	if len(body) > board.MaxBody {
		h.t.Errorf("an entry has %d bytes", len(body))
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.entries[key] = body
	h.posts++
	return nil
}

func (h *fakeHost) tasks() map[string]task.Task {
	synctest.Wait()
	h.mu.Lock()
	defer h.mu.Unlock()
	all := map[string]task.Task{}
	for body := range maps.Values(h.entries) {
		for _, t := range decode(body) {
			all[t.Name] = t
		}
	}
	return all
}

func withRegistry(t *testing.T, test func(h *fakeHost, set func(source string, stopped bool, tasks ...Local))) {
	synctest.Test(t, func(t *testing.T) {
		h := &fakeHost{t: t, entries: map[string][]byte{}}
		r := New(h, Config{})
		test(h, func(source string, stopped bool, tasks ...Local) {
			if err := r.Set(source, Report{Tasks: tasks, Stopped: stopped}); err != nil {
				t.Error(err)
			}
		})
	})
}

var runner = Local{Name: "runner", Kind: task.Runner}

func jobDue(in time.Duration, schedule string) Local {
	return Local{Name: "job", Kind: task.Job, Schedule: schedule, Due: time.Now().Add(in), Grace: 30 * time.Second}
}

func TestAHealthyJobCausesNoGossip(t *testing.T) {
	withRegistry(t, func(h *fakeHost, set func(string, bool, ...Local)) {
		for range 100 {
			set("r", false, runner, jobDue(time.Second, "s"))
			time.Sleep(5 * time.Second)
		}
		if h.tasks(); h.posts != 2 { // when it is declared, and when it is no longer new
			t.Errorf("%d writes", h.posts)
		}
	})
}

func TestARunIsMissedWhileTheRunnerIsDown(t *testing.T) {
	for _, stopped := range []bool{true, false} {
		withRegistry(t, func(h *fakeHost, set func(string, bool, ...Local)) {
			job := jobDue(time.Hour, "daily")
			set("r", stopped, runner, job)
			time.Sleep(time.Hour)
			if got := h.tasks(); got["job"].Missed != 0 || !got["job"].Stopped || (got["runner"].Failure == "") != stopped {
				t.Errorf("stopped %v, before the run: %+v", stopped, got)
			}
			time.Sleep(time.Hour)
			set("r", false, runner, jobDue(time.Hour, "daily"))
			if got := h.tasks()["job"]; got.Missed != job.Due.Unix() || got.Stopped {
				t.Errorf("stopped %v, after the restart: %+v", stopped, got)
			}
			set("r", false, runner, jobDue(time.Hour, "weekly"))
			if got := h.tasks()["job"]; got.Missed != 0 {
				t.Errorf("stopped %v, with another schedule: %+v", stopped, got)
			}
		})
	}
}

func TestACommandsReportExpires(t *testing.T) {
	withRegistry(t, func(h *fakeHost, set func(string, bool, ...Local)) {
		set("lead run", false, Local{Name: "db", Kind: task.Leader})
		before := len(h.tasks())
		time.Sleep(TTL + 3*time.Second)
		if after := len(h.tasks()); before != 1 || after != 0 {
			t.Errorf("%d tasks, then %d", before, after)
		}
	})
}

func TestAStoppedRunnersTemplateIsFailing(t *testing.T) {
	withRegistry(t, func(h *fakeHost, set func(string, bool, ...Local)) {
		template := Local{Name: "lb", Kind: task.Template}
		wantProblems := func(when string, want int) {
			if got := problems(group([]task.Host{{Node: "n1", Task: h.tasks()["lb"]}}, nil)); len(got) != want {
				t.Errorf("%s: %v", when, got)
			}
		}
		set("r", true, runner, template)
		time.Sleep(TTL)
		wantProblems("during a restart", 0)
		time.Sleep(3 * time.Second)
		wantProblems("after a stop", 1)
		set("r", false, runner, template)
		wantProblems("after the next start", 0)
	})
}

func TestASilentRenderIsFailing(t *testing.T) {
	withRegistry(t, func(h *fakeHost, set func(string, bool, ...Local)) {
		set("render", false, Local{Name: "lb", Kind: task.Template})
		time.Sleep(TTL + 3*time.Second)
		silent := h.tasks()["lb"]
		if set("render", false); silent.Failure == "" || len(h.tasks()) != 0 {
			t.Errorf("%+v, and after a clean exit %+v", silent, h.tasks())
		}
	})
}

func TestFailingTasksAreKeptWhenThereIsNoRoom(t *testing.T) {
	withRegistry(t, func(h *fakeHost, set func(string, bool, ...Local)) {
		long := strings.Repeat("x", 1000)
		all := []Local{{
			Name: "z", Kind: task.Leader, Failure: long, Blocked: long, Unknown: long, Schedule: long, Addresses: slices.Repeat([]string{long}, 9)}}
		for i := range 1000 {
			all = append(all, Local{Name: fmt.Sprint(i, long), Kind: task.Leader})
		}
		set("r", false, all...)
		if h.tasks()["z"].Failure == "" || len(h.entries) != maxPages {
			t.Errorf("%d entries, and the failing task is %+v", len(h.entries), h.tasks()["z"])
		}
	})
}

func TestProblems(t *testing.T) {
	vip := task.Task{Name: "vip", Kind: task.VirtualIP, Addresses: []string{"10.0.0.9"}}
	with := func(t task.Task, change func(*task.Task)) task.Task { change(&t); return t }
	failing := with(vip, func(t *task.Task) { t.Failure = "it exits" })
	drained := with(vip, func(t *task.Task) { t.Blocked = "web is draining" })
	typo := with(vip, func(t *task.Task) { t.Blocked, t.Unknown = "no wbe", "wbe" })
	template := task.Task{Name: "lb", Kind: task.Template, Blocked: "no wbe", Unknown: "wbe"}
	for name, c := range map[string]struct {
		tasks  []task.Task // of n1, n2, ...
		leader string
		want   string
	}{
		"healthy":                    {[]task.Task{vip, vip}, "n1", ""},
		"a drained standby":          {[]task.Task{vip, drained}, "n1", ""},
		"failing standbys":           {[]task.Task{vip, failing, failing}, "n1", "task_failed: virtual IP vip: it exits"},
		"a failing leader":           {[]task.Task{failing, vip}, "n1", "lead_failing: on n1, it exits"},
		"failing wherever it can":    {[]task.Task{failing, failing, drained}, "", "lead_failing: on n1 and n2, it exits; on n3, web is draining"},
		"a typo on a standby":        {[]task.Task{vip, typo}, "n1", "task_failed: virtual IP vip: no wbe"},
		"a typo on all is a vacancy": {[]task.Task{typo, typo}, "", ""},
		"a typo in a template":       {[]task.Task{template, template}, "", "service_unknown: no wbe"},
		"two leads for one address": {[]task.Task{vip, with(vip, func(t *task.Task) { t.Name = "ip" })}, "n1",
			"task_conflict: on n2, it belongs to the lead ip; on n1, it belongs to the lead vip"},
		"two addresses for one lead": {[]task.Task{vip, with(vip, func(t *task.Task) { t.Addresses = []string{"10.0.0.8"} })}, "n1",
			"task_conflict: on n1, it is the virtual IP 10.0.0.9; on n2, it is the virtual IP 10.0.0.8"},
		"a stopped host conflicts with none": {[]task.Task{vip, with(vip, func(t *task.Task) { t.Name, t.Stopped = "ip", true })}, "n1", ""},
	} {
		var hosts []task.Host
		for i, one := range c.tasks {
			hosts = append(hosts, task.Host{Node: fmt.Sprint("n", i+1), Task: one})
		}
		var got []string
		for _, p := range problems(group(hosts, map[string]string{"vip": c.leader})) {
			got = append(got, p.Code+": "+p.Args["reason"])
		}
		if strings.Join(got, "\n") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(encode([]task.Task{{Name: "vip", Kind: task.VirtualIP, Addresses: []string{"10.0.0.9"}, Failure: "x"}})[0])
	f.Fuzz(func(t *testing.T, page []byte) {
		var hosts []task.Host
		for _, one := range decode(page) {
			hosts = append(hosts, task.Host{Node: "n1", Task: one})
		}
		for _, p := range problems(group(hosts, nil)) {
			if p.Args["member"] != "n1" {
				t.Errorf("%+v names no host", p)
			}
		}
	})
}

func TestARunThatIsBeingMadeUpIsNotMissed(t *testing.T) {
	withRegistry(t, func(h *fakeHost, set func(string, bool, ...Local)) {
		set("r", false, runner, jobDue(-4*time.Minute, "daily"))
		atOnce := h.tasks()["job"].Missed
		time.Sleep(20 * time.Second)
		if later := h.tasks()["job"].Missed; atOnce != 0 || later == 0 {
			t.Errorf("missed at once: %d, and later: %d", atOnce, later)
		}
	})
}
