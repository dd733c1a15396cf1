//go:build linux

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

func TestPostgresGuideIsWhatRuns(t *testing.T) {
	page, err := os.ReadFile("../../docs/features/postgres.md")
	noError(t, err)
	g, err := parsePostgresGuide(string(page))
	noError(t, err)
	script, err := os.ReadFile("../../docs/postgres.sh")
	noError(t, err)
	if usage := strings.Join(g.command, " "); !strings.Contains(strings.ReplaceAll(string(script), `"`, ""), usage) {
		t.Errorf("the script's comment does not show the unit's command: %s", usage)
	}
	for _, edit := range [][2]string{
		{"Restart=always", "Restart=on-failure"}, {"KillMode=mixed", "ProtectSystem=strict"}, {"NODE=%H", "NODE=%l"},
		{"```ini", "```sh\ntrue\n```\n```ini"},
	} {
		if _, err := parsePostgresGuide(strings.Replace(string(page), edit[0], edit[1], 1)); err == nil {
			t.Errorf("a guide with %q is accepted, though the workload would not run it", edit[1])
		}
	}
}

func TestPostgresUnitIsValid(t *testing.T) {
	testtier.System(t)
	testtier.NeedProgram(t, "systemd-analyze")
	page, err := os.ReadFile("../../docs/features/postgres.md")
	noError(t, err)
	blocks := codeBlock.FindAllStringSubmatch(string(page), -1)
	unit := strings.Replace(blocks[len(blocks)-1][2], "ExecStart=heartbeat", "ExecStart=true", 1) // it is not installed
	file := filepath.Join(t.TempDir(), "db.service")
	noError(t, os.WriteFile(file, []byte(unit), 0o644))
	output, err := exec.CommandContext(t.Context(), "systemd-analyze", "verify", file).CombinedOutput()
	if err != nil || strings.Contains(string(output), "db.service") {
		t.Errorf("systemd-analyze verify: %v\n%s", err, output)
	}
}
