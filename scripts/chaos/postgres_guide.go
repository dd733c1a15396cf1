//go:build linux

package main

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"
)

// postgresGuide is the setup that docs/features/postgres.md prints.
type postgresGuide struct {
	install, password, create, eligible string // the shell blocks, in order

	user                 string
	environment, command []string
	restartAfter         time.Duration
}

var (
	codeBlock = regexp.MustCompile("(?ms)^```(sh|ini)\n(.*?)^```$")
	unitWord  = regexp.MustCompile(`"[^"]*"|\S+`)
)

// parsePostgresGuide refuses whatever the workload would not run, so that the page cannot drift from the test.
func parsePostgresGuide(page string) (g postgresGuide, err error) {
	blocks := codeBlock.FindAllStringSubmatch(page, -1)
	if len(blocks) != 5 || blocks[4][1] != "ini" {
		return g, errors.New("the PostgreSQL guide must have four shell blocks, and then the unit")
	}
	g.install, g.password, g.create, g.eligible = blocks[0][2], blocks[1][2], blocks[2][2], blocks[3][2]
	for line := range strings.SplitSeq(blocks[4][2], "\n") {
		key, value, _ := strings.Cut(line, "=")
		words := unitWord.FindAllString(value, -1)
		for i, word := range words {
			words[i] = strings.Trim(word, `"`)
		}
		switch {
		case strings.ContainsAny(strings.ReplaceAll(value, "%H", ""), `$%\'`):
			return g, fmt.Errorf("the unit in the PostgreSQL guide needs an expansion by systemd: %s", line)
		case key == "User":
			g.user = value
		case key == "Environment":
			g.environment = append(g.environment, words...)
		case key == "ExecStart":
			g.command = words
		case key == "RestartSec":
			if g.restartAfter, err = time.ParseDuration(value + "s"); err != nil {
				return g, err
			}
		case line == "Restart=always", line == "KillMode=mixed": // as the harness supervises
		case line == "", line[0] == '[', key == "After", key == "WantedBy":
		default:
			return g, fmt.Errorf("the postgres workload does not simulate this line of the guide's unit: %s", line)
		}
	}
	if g.user == "" || g.command == nil || !strings.Contains(blocks[4][2], "\nRestart=always\n") {
		return g, errors.New("the unit in the PostgreSQL guide needs User, ExecStart and Restart=always")
	}
	return g, nil
}
