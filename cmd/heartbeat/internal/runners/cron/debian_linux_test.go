//go:build system

package cron

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"heartbeat/simulator/testtier"
)

// sample has only minutes that are multiples of 5, which is the largest step that cron takes for a late wakeup.
var sample = []string{
	"0 2 1-7 * */7", "0 2 */2 * 1", "0 2 1-31/2 * 1", "0 2 1,15 * fri", "0 2 1,* * 3", "0 2 * * 5-7", "0 2 * feb sun",
	"0 2 */40 * *", "15 1,2 * * *", "30 2 * * *", "10,40 2 * * *", "20 0-23 * * *", "*/20 2 * * *", "30 */2 * * *",
	"0 */24 * * *", "45 23 * * *", "*/90 * * * *", "@daily", "@hourly", "@weekly",
}

func TestAgainstDebianCron(t *testing.T) {
	testtier.System(t)
	for _, c := range []struct {
		zone, from string
		step       time.Duration
		steps      int
	}{
		{"UTC", "2026-01-28T02:00:00Z", 24 * time.Hour, 42},
		{"Europe/Berlin", "2026-03-29T00:00:00Z", 5 * time.Minute, 30},
		{"Europe/Berlin", "2026-10-24T23:45:00Z", 5 * time.Minute, 36},
		{"America/Santiago", "2026-09-06T03:30:00Z", 5 * time.Minute, 24},
		{"America/Havana", "2026-11-01T03:40:00Z", 5 * time.Minute, 32},
		{"Australia/Lord_Howe", "2026-10-03T15:00:00Z", 5 * time.Minute, 20},
	} {
		t.Run(c.zone+"/"+c.from[:10], func(t *testing.T) {
			t.Parallel()
			now := at(t, c.zone, c.from)
			daemon := startCron(t, now)
			var want []string
			for range c.steps {
				now = now.Add(c.step)
				daemon.advance(now)
				for _, expression := range sample {
					if s := mustParse(t, expression); s.Next(now.Add(-time.Second)).Equal(now) {
						want = append(want, record(expression, cronsTime(s, now)))
					}
				}
			}
			slices.Sort(want)
			if diff := cmp.Diff(daemon.runs(), want); diff != "" || len(want) == 0 {
				t.Errorf("(-cron +heartbeat):\n%s", diff)
			}
			t.Logf("%d runs", len(want))
		})
	}
}

// cronsTime accounts for the one intended difference: cron makes up all skipped runs at the moment of the change.
func cronsTime(s Schedule, run time.Time) time.Time {
	if s.hour.has(run.Hour()) && s.minute.has(run.Minute()) {
		return run
	}
	change, _ := run.ZoneBounds()
	return change
}

func record(job string, at time.Time) string { return at.Format(time.RFC3339) + " " + job }

// cronDaemon is Debian's cron under libfaketime, in a mount namespace that hides the host's crontabs.
type cronDaemon struct {
	t   *testing.T
	dir string
	cmd *exec.Cmd
}

func startCron(t *testing.T, now time.Time) *cronDaemon {
	libraries, _ := filepath.Glob("/usr/lib/*/faketime/libfaketime.so.1")
	testtier.Need(t, os.Getuid() == 0, "root")
	testtier.Need(t, len(libraries) > 0, "faketime")
	testtier.NeedProgram(t, "cron")
	d := &cronDaemon{t: t, dir: t.TempDir()}
	d.write("crontab", "@reboot root echo started >>"+d.dir+"/marks\n")
	d.setClock(now)
	d.cmd = exec.Command("sh", "-ec", `
		for dir in /etc/cron.d /var/spool/cron /run /dev/shm; do mount -n -t tmpfs -o mode=755 none $dir; done
		mount -n --bind crontab /etc/crontab
		mkdir /var/spool/cron/crontabs
		LD_PRELOAD=$0 exec cron -f -L 0`, libraries[0])
	d.cmd.Dir, d.cmd.Stderr = d.dir, os.Stderr
	d.cmd.Env = append(os.Environ(), "TZ="+now.Location().String(), "FAKETIME_TIMESTAMP_FILE="+d.dir+"/clock",
		"FAKETIME_NO_CACHE=1", "NO_FAKE_STAT=1")
	d.cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS} // Go also makes all mounts private
	if err := d.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.cmd.Process.Kill(); _ = d.cmd.Wait() })
	d.await("start", false, func() bool { return d.marked("started") })
	return d
}

func (d *cronDaemon) write(name, text string) {
	if err := os.WriteFile(filepath.Join(d.dir, name), []byte(text), 0o644); err != nil {
		d.t.Fatal(err)
	}
}

// setClock gives an offset, because a local time is ambiguous in a repeated hour.
func (d *cronDaemon) setClock(now time.Time) {
	d.write("clock.new", fmt.Sprintf("%+d\n", now.Unix()+1-time.Now().Unix()))
	if err := os.Rename(d.dir+"/clock.new", d.dir+"/clock"); err != nil {
		d.t.Fatal(err)
	}
}

// advance writes the time into the commands, so that a run is recorded correctly however long it takes.
func (d *cronDaemon) advance(now time.Time) {
	table := fmt.Sprintf("*/5 * * * * root echo wild%d >>%s/marks\n", now.Unix(), d.dir)
	last := "wild"
	if change, _ := now.ZoneBounds(); change.Equal(now) && now.IsDST() { // this job follows those that are made up
		last = "fixed"
		table += fmt.Sprintf("%d %d * * * root echo fixed%d >>%s/marks\n", now.Minute(), now.Hour(), now.Unix(), d.dir)
	}
	for _, expression := range sample {
		table += fmt.Sprintf("%s root echo '%s' >>%s/runs\n", expression, record(expression, now), d.dir)
	}
	d.write("crontab", table)
	if err := os.Chtimes(d.dir+"/crontab", now, now); err != nil { // cron reloads it when this changes
		d.t.Fatal(err)
	}
	d.setClock(now)
	d.await("reach "+now.String(), true, func() bool { return d.marked(fmt.Sprint(last, now.Unix())) })
}

func (d *cronDaemon) marked(word string) bool {
	marks, _ := os.ReadFile(d.dir + "/marks")
	return slices.Contains(strings.Fields(string(marks)), word)
}

// await can end cron's sleeps with SIGCHLD. Its handler of SIGHUP closes the log, and can deadlock if it is writing.
func (d *cronDaemon) await(what string, wake bool, done func() bool) {
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(30 * time.Second); !done(); <-tick.C {
		if time.Now().After(deadline) {
			d.t.Fatalf("cron did not %s", what)
		}
		if wake {
			_ = d.cmd.Process.Signal(syscall.SIGCHLD)
		}
	}
}

// runs waits until cron sleeps and has no jobs left, and returns the sorted records.
func (d *cronDaemon) runs() []string {
	d.await("finish its jobs", false, func() bool {
		task := fmt.Sprintf("/proc/%d/task/%[1]d/", d.cmd.Process.Pid)
		stat, _ := os.ReadFile(task + "stat")
		children, err := os.ReadFile(task + "children")
		return strings.Contains(string(stat), ") S ") && err == nil && len(children) == 0
	})
	text, _ := os.ReadFile(d.dir + "/runs")
	return slices.Sorted(slices.Values(strings.Split(strings.TrimSpace(string(text)), "\n")))
}
