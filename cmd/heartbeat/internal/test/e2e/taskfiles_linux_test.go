package e2e

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

// directory creates a directory with these files, which no other user can change.
func directory(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	err := errors.Join(os.Chmod(dir, 0o700), os.Chmod(filepath.Dir(dir), 0o700))
	for name, text := range files {
		path := filepath.Join(dir, name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

const loopbackConfig = "network: {bind: 127.0.0.1}\n"

func TestConfigCheckOfTasks(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	job := func(schedule string) string { return `jobs: {a: {command: ["true"], schedule: "` + schedule + `"}}` }
	for _, c := range []struct {
		file string
		code int
		want string
	}{
		{`leaders: {a: {command: ["true"], priority: }}`, 0, "leader a: priority is empty, which is ignored"},
		{`hooks: {a: {command: ["true"], kind: []}}`, 2, "hook a: kind is empty; is a variable unset?"},
		{`hooks: {a: {command: ["true"], service: ""}}`, 2, "hook a: service is empty; is a variable unset?"},
		{`hooks: {a: {command: ["true"], tag: [a=b, ""]}}`, 2, "hook a: tag has an empty entry"},
		{`jobs: {a: {command: ["true"], schedule: "@daily", dir: }}`, 2, "job a: dir is empty; is a variable unset?"},
		{`jobs: {a: {command: ["true"], schedule: "@daily", timezone: }}`, 2, "job a: timezone is empty"},
		{`templates: {a: {file: /f, text: x, command: []}}`, 2, "template a: command is empty"},
		{`leaders: {a: {command: ["true"], fence: }}`, 2, "leader a: fence is empty; is a variable unset?"},
		{`leaders: {a: {command: ["true"], service: ""}}`, 2, "leader a: service is empty; is a variable unset?"},
		{`leaders: {a: {command: ["true"], track_interface: [lo, ""]}}`, 2, "track_interface has an empty entry"},
		{`templates: {a: {file: /f, text: x, check: }}`, 2, "template a: check is empty"},
		{`templates: {a: {file: /f, text: ""}}`, 2, "needs either text or source"},
		{job("0 2 * * 1, 3"), 2, "empty item"},
		{job("0 2 * * 1 ,3"), 2, "empty item"},
		{job("0 2,,4 * * *"), 2, "empty item"},
		{job("0 2 * * 1 3"), 0, "has six fields, so the first is the second"},
		{job("0 2 * * 1,3"), 0, ""},
	} {
		dir := directory(t, map[string]string{"agent.yaml": loopbackConfig, "tasks/a.yaml": c.file})
		_, errs, code := heartbeat(t, nil, "config", "check", "--tasks", dir+"/tasks", dir+"/agent.yaml")
		if code != c.code || !strings.Contains(errs, c.want) || c.want == "" && strings.Contains(errs, "job a") {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s", c.file, code, c.code, c.want, errs)
		}
	}
}

// The package's script runs with its paths moved into a directory, and with systemd's commands printing their arguments.
func TestPackageUpgradeChecksTasks(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	script, err := os.ReadFile("../../../../../scripts/package/postinstall.sh")
	if err != nil {
		t.Fatal(err)
	}
	const valid, invalid = `leaders: {a: {command: ["true"]}}`, `leaders: {a: {command: ["true"], fence: }}`
	for _, c := range []struct{ config, tasks, want, unwanted string }{
		{loopbackConfig, valid, "systemctl try-restart heartbeat.service", "rejects the tasks"},
		{loopbackConfig, invalid, "fence is empty|rejects the tasks|try-restart heartbeat.service", "Running tasks keep"},
		{"unknown: 1", invalid, "fence is empty|The agent was not restarted", "try-restart"},
	} {
		dir := directory(t, map[string]string{"agent.yaml": c.config, "tasks/a.yaml": c.tasks})
		moved := strings.NewReplacer("/usr/bin/heartbeat", "'"+program+"'", "/etc/heartbeat", "'"+dir+"'", "/run/systemd/system", "/",
			"systemctl ", "echo systemctl ", "systemd-", "echo systemd-").Replace(string(script))
		out := shell(t, dir, "exec 2>&1\n"+moved)
		if wantIn(t, out, strings.Split(c.want, "|")...); strings.Contains(out, c.unwanted) {
			t.Errorf("%q is in:\n%s", c.unwanted, out)
		}
	}
}

func TestJobHostsAreComparedByRunTimes(t *testing.T) {
	testtier.System(t)
	// A zone file with one offset, so that the test needs no tzdata.
	zone := append([]byte("TZif"), make([]byte, 32)...)
	for _, word := range []uint32{1, 4, 9 * 3600} { // types, bytes of names, and the offset
		zone = binary.BigEndian.AppendUint32(zone, word)
	}
	tokyo := write(t, 0o644, string(zone)+"\x00\x00JST\x00")

	agents := startCluster(t, 2)
	conflict := func(want bool, parts ...string) func() error {
		return func() error {
			out, _, _ := heartbeat(t, nil, "status", "--format", "json", "--address", agents[0].api)
			if strings.Contains(out, "task_conflict") != want || !strings.Contains(out, "nightly") {
				return fmt.Errorf("want a conflict: %v, but status says:\n%s", want, out)
			}
			wantIn(t, out, parts...)
			return nil
		}
	}
	// No run is due during the test: in either zone, this hour is at least six hours away.
	hour := (time.Now().UTC().Hour() + 16) % 24
	job := func(hour int, more string) string {
		return fmt.Sprintf(`jobs: {nightly: {command: ["true"], schedule: "0 %d * * *"%s}}`, hour%24, more)
	}
	for i, zone := range []string{"UTC", tokyo} {
		t.Setenv("TZ", zone)
		agents[i].declare(job(hour, ""))
	}
	eventually(t, conflict(true, "on "+agents[0].name, "on "+agents[1].name, "UTC+00:00", "UTC+09:00", "timezone is not set"))

	agents[0].declare(job(hour, ", timezone: UTC"))
	agents[1].declare(job(hour+9, ""))
	eventually(t, conflict(false))
}
