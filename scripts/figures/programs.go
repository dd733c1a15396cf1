package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"heartbeat/simulator"
	"heartbeat/simulator/oracle/result"
)

// programs runs the executables in the directory bin, and has them write their results below out.
type programs struct{ bin, out string }

func (p programs) simulator() string { return filepath.Join(p.bin, simulator.ReplayerName) }

func (p programs) checkReplay() error {
	if _, err := os.Stat(p.simulator()); err != nil {
		return fmt.Errorf("figures need exact replay; run make figures with a supported Go release: %w", err)
	}
	return nil
}

func (p programs) output(name string, args ...string) (string, error) {
	cmd := exec.Command(filepath.Join(p.bin, name), args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%v: %w\n%s", cmd, err, out)
	}
	return string(out), nil
}

// script runs compare or topologies, and returns its table.
func (p programs) script(name string, args ...string) (string, error) {
	return p.output(name, append(args, "-simulator", p.simulator(), "-out", filepath.Join(p.out, name))...)
}

// scenario runs a file of scripts/scenarios.
func (p programs) scenario(name, seeds string, settings ...string) (*result.Result, error) {
	return p.simulate("scripts/scenarios/"+name+".yaml", seeds, settings...)
}

// simulate runs a scenario as "heartbeat simulate run" does, but spends no runs on advice if an expectation fails.
func (p programs) simulate(name, seeds string, settings ...string) (*result.Result, error) {
	e, err := simulator.Load(name, append(settings, "seeds="+seeds))
	if err != nil {
		return nil, err
	}
	return p.runExactly(e, name, settings)
}

// runExactly refuses a result that is incomplete or would not repeat. Its errors have the name and the settings.
func (p programs) runExactly(e *simulator.Experiment, name string, settings []string) (*result.Result, error) {
	r, err := simulator.Run(context.Background(), e, simulator.Options{Replayer: p.simulator()})
	if err != nil {
		return nil, err
	}
	if r.Partial || r.Summary.BrokenOff > 0 {
		return nil, fmt.Errorf("a run of %s with %v was aborted; repeat it with heartbeat simulate run", name, settings)
	}
	for _, run := range r.Runs {
		if !run.Exact {
			return nil, fmt.Errorf("%s with %v does not replay exactly; use fewer nodes", name, settings)
		}
	}
	return r, nil
}
