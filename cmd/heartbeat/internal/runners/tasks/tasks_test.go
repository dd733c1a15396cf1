//go:build unix

package tasks

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"heartbeat/gossip/usertext/usertexttest"
)

func someFlags([]string) map[string]FlagType {
	return map[string]FlagType{"failed-for": "duration", "kind": "list", "initial": "bool", "tries": "int", "once": "bool"}
}

func TestCommandLines(t *testing.T) {
	const file = `virtual_ips:
  vip: {address: [10.0.0.9/24, "fd00::9/64"], dev: eth0}
leaders:
  Worker: {command: [work, --all], tries: 0}
hooks:
  page: {command: [page, ""], Failed-For: 10 minutes, kind: [failed, left], initial: yes}
templates:
  lb: {text: x, file: /etc/lb, command: [reload]}
jobs:
  report: {command: [report], schedule: 0 2 * * mon-fri, timezone: Europe/Berlin}
`
	want := []string{
		"lead run --tries=3 -- vip HB address 10.0.0.9/24 fd00::9/64 --dev=eth0",
		"lead run --tries=0 -- Worker work --all",
		"events --reconnect --run --failed-for=10m0s --initial=true --kind=failed --kind=left -- page ",
		"render -- - /etc/lb reload",
		"lead run --run=2026-06-05T00:00:00Z --overdue=72h10m0s -- report report", // a Friday
	}
	for name, saved := range usertexttest.Savings(file) {
		tasks, _, problems := parse("f.yaml", []byte(saved), someFlags)
		var got []string
		for _, task := range tasks {
			got = append(got, strings.Join(task.args("HB", time.Date(2026, 6, 5, 0, 0, 0, 0, time.UTC)), " "))
		}
		if !slices.Equal(got, want) || problems != nil {
			t.Errorf("%s: got %q, %v", name, got, problems)
		}
	}
}

// TestOldTaskFiles pins what the sample's tasks run. Package promises pins the flags themselves.
func TestOldTaskFiles(t *testing.T) {
	samples, dir := os.DirFS("../../test/promises/testdata/old/d3755a3"), filepath.Join(t.TempDir(), "tasks")
	if err := os.Mkdir(dir, 0o755); err != nil { // a checkout may be group-writable
		t.Fatal(err)
	}
	for _, name := range []string{"all.yaml", "web.tmpl"} {
		data, err := fs.ReadFile(samples, "tasks/"+name)
		if err := errors.Join(err, os.WriteFile(filepath.Join(dir, name), data, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	o := Options{Dir: dir, Flags: func([]string) map[string]FlagType {
		return map[string]FlagType{
			"service": "string", "fence": "string", "check": "string", "lease": "duration", "grace": "duration",
			"failed-for": "duration", "priority": "int", "tries": "int", "retries": "int", "parallel": "int",
			"eligible": "bool", "track-interface": "list", "kind": "list",
		}
	}}
	declared, err := o.read()
	if err != nil {
		t.Fatal(err)
	}
	got := ""
	for _, task := range declared.Tasks {
		got += fmt.Sprintf("%s: %q\n  user=%q dir=%q env=%q template=%q schedule=%q timezone=%q\n",
			task.name, task.args("heartbeat", time.Date(2026, 6, 5, 0, 0, 0, 0, time.UTC)),
			task.user, task.dir, task.env, task.template, task.cron, task.timezone)
	}
	if want, err := fs.ReadFile(samples, "tasks.txt"); err != nil || got != string(want) {
		t.Errorf("got:\n%swant:\n%s%v", got, want, err)
	}
}

var invalid = map[string]string{
	"":                                       "the file is empty",
	"- a":                                    "takes key: value pairs",
	"vips: {}":                               `no section "vips"`,
	"leaders: {-a: {command: [x]}}":          "not a task name",
	"leaders: {a: {}}":                       "needs the key command",
	"leaders: {a: {comand: [x]}}":            `did you mean "command"`,
	"leaders: {a: {command: x y}}":           "not run by a shell",
	"leaders: {a: {command: [x], user: }}":   "user is empty",
	`leaders: {a: {command: [x], user: ""}}`: "user is empty",
	"leaders: {a: {command: [x], dir: srv}}": "not an absolute path",
	"leaders: {a: {command: [x], env: [SECRET=1]}}":                      "env takes NAME: value pairs",
	"leaders: {a: {command: [x]}, a: {command: [y]}}":                    "given twice",
	"hooks: {a: {command: [x], failed_for: 10}}":                         "failed_for: ",
	"virtual_ips: {a: {address: 10.0.0.9/33, dev: eth0}}":                "is not an address",
	"virtual_ips: {a: {address: 10.0.0.9/24, dev: [a, b]}}":              "one dev for all",
	"templates: {a: {file: /f}}":                                         "either text or source",
	"templates: {a: {file: /f, text: x, once: true}}":                    `no key "once"`,
	"templates: {a: {file: /f, source: /no/such}}":                       "no such file",
	`jobs: {a: {command: [x], schedule: "0 25 * * *"}}`:                  "not a cron expression",
	`jobs: {a: {command: [x], schedule: "0 0 30 2 *"}}`:                  "never matches",
	`jobs: {a: {command: [x], schedule: "@every 5m"}}`:                   "same times",
	`jobs: {a: {command: [x], schedule: "0 2 * * ? *"}}`:                 "dialect of AWS",
	"\ufeffjobs:\r\n  a:\r\n    schedule: */5 * * * *\r\n":               "must be quoted",
	"jobs:\n  a:\n    schedule: * * * * *\n":                             "must be quoted",
	"jobs: {a: {command: [x], schedule: */5 * * * *}}":                   "must be quoted",
	"jobs: {a: {command: [x], schedule: @daily}}":                        "must be quoted",
	`jobs: {a: {command: [x], schedule: "TZ=UTC"}}`:                      "the key timezone",
	`jobs: {a: {command: [x], schedule: "@daily", timezone: Mars/Gale}}`: "unknown time zone",
}

func TestInvalidDeclarations(t *testing.T) {
	for text, want := range invalid {
		_, _, problems := parse("f.yaml", []byte(text), someFlags)
		if len(problems) != 1 || !strings.Contains(problems[0].String(), want) || !strings.HasPrefix(problems[0].Source, "f.yaml") {
			t.Errorf("%s: got %v, want %q", text, problems, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for text := range invalid {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		tasks, _, _ := parse("/nonexistent/f.yaml", []byte(text), someFlags)
		for _, task := range tasks {
			if args := task.args("HB", time.Now()); args[len(args)-1] == "--" {
				t.Errorf("a task without operands: %q", args)
			}
		}
	})
}

func TestSchedule(t *testing.T) {
	for _, c := range []struct{ why, cron, from, want string }{
		{"skipped hour", "30 2 * * *", "2026-03-28T12:00:00Z", "03-29 03:30 CEST, 03-30 02:30 CEST"},
		{"repeated hour", "30 2 * * *", "2026-10-24T12:00:00Z", "10-25 02:30 CEST, 10-26 02:30 CET"},
		{"hourly in the repeated hour", "30 * * * *", "2026-10-25T00:00:00Z", "10-25 02:30 CEST, 10-25 02:30 CET"},
		{"either day field, and 7 is Sunday", "0 0 3 * 7", "2026-06-01T00:00:00Z", "06-03 00:00 CEST, 06-07 00:00 CEST"},
		{"names", "0 9 * JAN Mon", "2026-06-01T00:00:00Z", "01-04 09:00 CET, 01-11 09:00 CET"},
	} {
		s, err := parseSchedule(c.cron, "Europe/Berlin")
		if err != nil {
			t.Fatal(err)
		}
		from, _ := time.Parse(time.RFC3339, c.from)
		const layout = "01-02 15:04 MST"
		if got := s.next(from).Format(layout) + ", " + s.next(s.next(from)).Format(layout); got != c.want {
			t.Errorf("%s: got %s, want %s", c.why, got, c.want)
		}
	}
}

func TestClockJumpsForward(t *testing.T) {
	due := time.Date(2026, 1, 1, 2, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		cron string
		late time.Duration
		want time.Time
	}{
		{"0 2 * * *", 59 * time.Minute, due},
		{"0 2 * * *", 61 * time.Minute, time.Time{}},
		{"*/10 * * * *", 24*time.Hour + 25*time.Minute, due.Add(24*time.Hour + 20*time.Minute)},
	} {
		s, _ := parseSchedule(c.cron, "UTC")
		if got := s.latest(due, due.Add(c.late)); !got.Equal(c.want) {
			t.Errorf("%s, %v late: got %v, want %v", c.cron, c.late, got, c.want)
		}
	}
}

func TestState(t *testing.T) {
	now := time.Now()
	ago := func(seconds time.Duration) time.Time { return now.Add(-seconds * time.Second) }
	for why, c := range map[string]struct {
		history
		job  bool
		want string
	}{
		"up":                    {history{started: ago(1)}, false, Running},
		"one exit":              {history{exits: 1, failure: "x"}, false, Warning},
		"two exits":             {history{exits: 2, failure: "x"}, false, Failing},
		"up between exits":      {history{exits: 2, failure: "x", stable: minStable, started: ago(59)}, false, Failing},
		"stable again":          {history{exits: 2, failure: "x", stable: minStable, started: ago(60)}, false, Running},
		"a new report":          {history{started: ago(99), reported: "x", since: ago(9)}, false, Warning},
		"a lasting report":      {history{started: ago(99), reported: "x", since: ago(10)}, false, Failing},
		"a waiting job":         {history{nextRun: ago(-5)}, true, Scheduled},
		"a failed job":          {history{nextRun: ago(-5), failure: "x"}, true, Failing},
		"a job that never ends": {history{started: ago(99), nextRun: ago(11)}, true, Failing},
	} {
		if got, problem := c.state(c.job, now); got != c.want || (problem == "") != (got == Running || got == Scheduled) {
			t.Errorf("%s: got %s (%q), want %s", why, got, problem, c.want)
		}
	}
}

func TestASlowCrashLoopIsFailing(t *testing.T) {
	var h history
	now := time.Now()
	run := func(d time.Duration) string {
		h.started, now = now, now.Add(d)
		state, _ := h.state(false, now)
		h.exited(fs.ErrClosed, now)
		return state
	}
	got := []string{run(5 * time.Minute), run(5 * time.Minute), run(5 * time.Minute), run(10 * time.Minute), run(time.Minute)}
	if want := []string{Running, Warning, Failing, Running, Warning}; !slices.Equal(got, want) {
		t.Errorf("before each exit the states are %q, want %q", got, want)
	}
}

// A user who once owned the state directory may have left a link in it.
func TestStateIsNotStoredThroughAnotherUsersLink(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a file away")
	}
	o := Options{StateDir: t.TempDir()}
	target, link := filepath.Join(o.StateDir, "target"), o.statePath("page")
	err := errors.Join(os.Chmod(o.StateDir, 0o700), os.WriteFile(target, []byte("kept"), 0o600),
		os.Symlink(target, link), os.Lchown(link, 65534, -1))
	if err != nil {
		t.Fatal(err)
	}
	if err := o.storeState("page", []byte("position")); err == nil || !strings.Contains(err.Error(), "remove") {
		t.Errorf("storeState returned %v", err)
	}
	if data, err := os.ReadFile(target); string(data) != "kept" {
		t.Errorf("the link's target has %q: %v", data, err)
	}
}

// Each case changes a trusted tree like /etc/heartbeat/tasks/shop.yaml in one way.
func TestOnlyTrustedFilesAreRead(t *testing.T) {
	const sticky = 0o775 | fs.ModeSticky
	chmod := func(path string, mode fs.FileMode) func() error { return func() error { return os.Chmod(path, mode) } }
	chown := func(path string) func() error { return func() error { return os.Lchown(path, 65534, -1) } }
	link := func(target string) func() error {
		return func() error { return os.Symlink(target, "etc/tasks/link.yaml") }
	}
	for why, c := range map[string]struct {
		change   func() error
		needRoot bool
		want     string
	}{
		"as packaged":              {chmod("etc", sticky), false, ""},
		"a link to a trusted file": {link("../../safe/more.yaml"), false, ""},
		"a group-writable file":    {chmod("etc/tasks/shop.yaml", 0o664), false, "chmod go-w"},
		"a sticky task directory":  {chmod("etc/tasks", sticky), false, "chmod go-w"},
		"a replaceable directory":  {chmod("etc", 0o775), false, "chmod go-w"},
		"a link to a shared place": {link("../more.yaml"), false, "other users can create files"},
		"a link to itself":         {link("link.yaml"), false, "too many levels"},
		"a link to a directory":    {link("."), false, "not a regular file"},
		"another user's file":      {chown("etc/tasks/shop.yaml"), true, "not owned by root"},
		"another user's directory": {chown("etc/tasks"), true, "not owned by root"},
		"another user's parent":    {chown("etc"), true, "not owned by root"},
		"a template in shared place": {func() error {
			return os.WriteFile("etc/tasks/t.yaml", []byte("templates: {t: {file: /f, source: ../more.yaml}}"), 0o644)
		}, false, "other users can create files"},
	} {
		t.Run(why, func(t *testing.T) {
			if c.needRoot && os.Geteuid() != 0 {
				t.Skip("only root can give a file away")
			}
			t.Chdir(t.TempDir())
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			must(os.Chmod(".", 0o700)) // whatever the umask is
			for name, file := range map[string]string{"a": "etc/tasks/shop.yaml", "b": "etc/more.yaml", "c": "safe/more.yaml"} {
				must(os.MkdirAll(filepath.Dir(file), 0o755))
				must(os.WriteFile(file, []byte("hooks: {"+name+": {command: [x]}}"), 0o644))
			}
			must(os.Chmod("etc", sticky))
			must(c.change())
			d, err := (&Options{Dir: "etc/tasks", Flags: someFlags}).read()
			switch {
			case c.want == "" && (err != nil || len(d.Tasks) == 0):
				t.Errorf("got %d tasks, %v", len(d.Tasks), err)
			case c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)):
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}
