package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"time"
)

const (
	agentsim = "./cmd/heartbeat/internal/test/agentsim"
	// runtimeEdits is where scripts/test.sh has the seeded runtime too.
	runtimeEdits = "bin/seeded"
)

// simulation builds and runs the simulation of whole agents.
type simulation struct {
	tool    string // simulator/cmd/overlay
	runtime overlay
}

func prepareSimulation(ctx context.Context, work string) (trial, error) {
	s := &simulation{tool: filepath.Join(work, "overlay")}
	if err := build(ctx, *goCommand, "build", "-o", s.tool, "./simulator/cmd/overlay"); err != nil {
		return nil, err
	}
	if err := s.build(ctx, "build", "testing/synctest"); err != nil {
		return nil, err
	}
	text, err := os.ReadFile(filepath.Join(runtimeEdits, "overlay.json"))
	if err != nil {
		return nil, err
	}
	return s.try, json.Unmarshal(text, &s.runtime)
}

func (s *simulation) build(ctx context.Context, args ...string) error {
	return build(ctx, s.tool, append([]string{"-go", *goCommand, runtimeEdits}, args...)...)
}

// try runs the saved plans and then the search, until a check fails or their CPU time reaches the limit.
func (s *simulation) try(ctx context.Context, m *mutation, dir string) (string, error) {
	path, err := m.writeOverlay(dir, s.runtime)
	if err != nil {
		return "", err
	}
	program := filepath.Join(dir, "agentsim.test")
	// This overlay replaces the tool's own, which it includes.
	if err := s.build(ctx, "test", "-c", "-vet=off", "-overlay", path, "-ldflags=-s -w", "-o", program, agentsim); err != nil {
		return "", err
	}
	out, err := filepath.Abs(filepath.Join(*reports, m.name))
	if err != nil {
		return "", err
	}
	stages := []string{"^Test(Costly)?Regressions$", "^TestSearch$"}
	if !*savedPlans {
		stages = stages[1:]
	}
	var cpu time.Duration
	var log []byte
	for _, tests := range stages {
		cmd := exec.CommandContext(ctx, program, "-test.run", tests, "-test.failfast", "-sim.checks", m.checks,
			"-sim.cpu", max(*cpuLimit-cpu, 1).String(), "-sim.seed", fmt.Sprint(*firstSeed), "-sim.shrink=0", "-sim.out", out)
		cmd.Dir = agentsim
		output, failure := cmd.CombinedOutput()
		log = append(log, output...)
		if err := os.WriteFile(out+".txt", log, 0o644); err != nil || cmd.ProcessState == nil {
			return "", errors.Join(err, failure)
		}
		cpu += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
		if failure != nil {
			return judgeSimulation(output, cpu)
		}
	}
	return "", fmt.Errorf("no violation in %.0f CPU seconds", cpu.Seconds())
}

var violation = regexp.MustCompile(`VIOLATION of (.*)`)

// judgeSimulation takes the output of a failed run. Only a violation within the limit counts.
func judgeSimulation(output []byte, cpu time.Duration) (string, error) {
	found := violation.FindSubmatch(output)
	if found == nil {
		return "", fmt.Errorf("the run failed without a violation: %.300s", output)
	}
	result := fmt.Sprintf("after %.0f CPU seconds: %s", cpu.Seconds(), found[1])
	if cpu > *cpuLimit {
		return "", errors.New("too late, " + result)
	}
	return "caught " + result, nil
}
