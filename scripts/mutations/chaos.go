package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

func prepareChaos(ctx context.Context, work string) (trial, error) {
	chaos := filepath.Join(work, "chaos")
	try := func(ctx context.Context, m *mutation, dir string) (string, error) { return m.tryChaos(ctx, chaos, dir) }
	return try, build(ctx, *goCommand, "build", "-o", chaos, "./scripts/chaos")
}

// tryChaos runs chaos on the mutated program, and returns how it was caught.
func (m *mutation) tryChaos(ctx context.Context, chaos, dir string) (string, error) {
	path, err := m.writeOverlay(dir, overlay{})
	if err != nil {
		return "", err
	}
	program := filepath.Join(dir, "heartbeat")
	if err := build(ctx, *goCommand, "build", "-overlay", path, "-ldflags=-s -w", "-o", program, "./cmd/heartbeat"); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, *limit)
	defer cancel()
	path = filepath.Join(*reports, m.name+".txt")
	log, err := os.Create(path)
	if err != nil {
		return "", err
	}
	defer log.Close()
	cmd := exec.CommandContext(ctx, chaos, slices.Concat(
		[]string{"-heartbeat", program, "-out", filepath.Join(*reports, m.name)}, m.flags, strings.Fields(*chaosFlags))...)
	cmd.Stdout, cmd.Stderr = log, log
	began := time.Now()
	if err := cmd.Start(); err != nil {
		return "", err
	}
	_ = cmd.Wait() // the exit code and the output say it all
	if ctx.Err() != nil {
		return "", fmt.Errorf("stopped after %v", time.Since(began).Round(time.Second))
	}
	output, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	violation, err := m.verdict(cmd.ProcessState.ExitCode(), string(output))
	return fmt.Sprintf("caught after %v: %s", time.Since(began).Round(time.Second), violation), err
}

// verdict returns the violation that reveals the mutation. Any other failure of the run proves nothing.
func (m *mutation) verdict(code int, output string) (string, error) {
	const exitViolation = 1
	lines := strings.Split(strings.TrimSpace(output), "\n")
	problem := errors.New(lines[len(lines)-1])
	for _, line := range lines {
		if _, line, _ = strings.Cut(line, "] "); code != exitViolation || !strings.Contains(line, ": VIOLATION: ") {
			continue
		}
		if m.expect.MatchString(line) {
			return line, nil
		}
		problem = fmt.Errorf("no violation matches %q, but there was: %s", m.expect, line)
	}
	return "", problem
}
