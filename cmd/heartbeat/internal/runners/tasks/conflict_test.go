//go:build unix

package tasks

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// load reads files with these contents, in which DIR is a directory that also has the link alias to itself.
func load(t *testing.T, files ...string) (names string, problems string) {
	dir := t.TempDir()
	err := errors.Join(os.Chmod(dir, 0o700), os.Symlink(".", filepath.Join(dir, "alias")), os.WriteFile(filepath.Join(dir, "empty"), nil, 0o600))
	for i, text := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, fmt.Sprint(i, ".yaml")), []byte(strings.ReplaceAll(text, "DIR", dir)), 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	d, err := (&Options{Dir: dir, Flags: func([]string) map[string]FlagType {
		return map[string]FlagType{"fence": "string", "eligible": "bool", "failed-for": "duration", "kind": "list", "tries": "int"}
	}}).read()
	for _, task := range d.Tasks {
		names += task.name + " "
	}
	return strings.TrimSpace(names), fmt.Sprint(err)
}

func TestConflictingTasksAreNotLoaded(t *testing.T) {
	const (
		hook = "hooks: {a: {command: [x]}}"
		vip  = `virtual_ips: {a: {address: [10.0.0.9/24, "fd00::9/64", "fe80::9/64"], dev: eth0}}`
		file = `templates: {a: {file: "DIR/lb", text: x}}`
	)
	for _, c := range []struct{ one, other, problem string }{
		{hook, hook, "task a is already declared in"},
		{hook, "leaders: {a: {command: [x]}}", "task a is already declared in"},
		{hook, "hooks: {a: {comand: [x]}}", "task a is already declared in"},
		{"hooks: {a: {command: [x]}, a: {command: [y]}}", "{}", "given twice"},
		{hook + "\n" + hook, "{}", "given twice"},
		{file, `templates: {b: {File: "DIR//./lb", text: y}}`, "/lb, as does task"},
		{file, `templates: {b: {file: "DIR/alias/lb", text: y}}`, "/lb, as does task"},
		{vip, "virtual_ips: {b: {address: 10.0.0.9/32, dev: eth1}}", "uses the address 10.0.0.9,"},
		{vip, `virtual_ips: {b: {address: "FD00:0::9/64", dev: eth0}}`, "uses the address fd00::9,"},
		{vip, `virtual_ips: {b: {address: "fe80::9/64", dev: eth0}}`, "uses the address fe80::9 on eth0"},
		{vip, "leaders: {b: {command: [/bin/heartbeat, address, 10.0.0.9/24, --dev, eth0]}}", "uses the address 10.0.0.9,"},
	} {
		for _, files := range [][2]string{{c.one, c.other}, {c.other, c.one}} {
			if names, problems := load(t, files[0], files[1], "hooks: {z: {command: [x]}}"); names != "z" || !strings.Contains(problems, c.problem) {
				t.Errorf("%q: loaded %q with the problems %s", files, names, problems)
			}
		}
	}
	if names, problems := load(t, vip, `virtual_ips: {b: {address: [10.0.0.8/24, "fe80::9/64"], dev: eth1}}`); names != "a b" {
		t.Errorf("different addresses: loaded %q with the problems %s", names, problems)
	}
}

func TestEmptyGuardsAreRefused(t *testing.T) {
	for _, key := range []string{"fence", "eligible", "user"} {
		for _, value := range []string{"", `""`, `" "`, "null", "~", "[]", "{}"} {
			names, problems := load(t, fmt.Sprintf("jobs:\n  a:\n    command: [x]\n    schedule: '@daily'\n    %s: %s\n", key, value))
			if names != "" || !strings.Contains(problems, "0.yaml:5:5: job a: "+key+" is empty") {
				t.Errorf("%s: %s: loaded %q with the problems %s", key, value, names, problems)
			}
		}
	}
	for _, text := range []string{
		`hooks: {a: {command: [x], failed_for: }}`,
		`templates: {a: {file: /f, source: empty}}`,
	} {
		if names, problems := load(t, text); names != "" || !strings.Contains(problems, " empty") {
			t.Errorf("%s: loaded %q with the problems %s", text, names, problems)
		}
	}
	if names, problems := load(t, `hooks: {a: {command: [x, ""], env: , kind: [failed, ""]}, b: {command: [x], env: {A: ""}}}`); names != "a b" {
		t.Errorf("harmless empty values: %s", problems)
	}
}

func TestTaskLimits(t *testing.T) {
	for _, c := range []struct {
		section, body string
		limit         int
	}{{"hooks", "{command: [x]}", maxTasks}, {"jobs", "{command: [x], schedule: '@daily'}", maxJobs}} {
		text := c.section + ":\n"
		for i := range c.limit + 1 {
			text += fmt.Sprintf("  t%d: %s\n", i, c.body)
		}
		if names, problems := load(t, text); len(strings.Fields(names)) != c.limit || !strings.Contains(problems, fmt.Sprint(" ", c.limit, " ")) {
			t.Errorf("%s: loaded %d with the problems %s", c.section, len(strings.Fields(names)), problems)
		}
	}
}
