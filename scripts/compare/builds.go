package main

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"heartbeat/simulator"
	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/trace"
	"heartbeat/simulator/scenario"
)

// findBuild returns the heartbeat-simulator that a path or a Git revision stands for.
func findBuild(name, out string) (string, error) {
	if info, err := os.Stat(name); err == nil && !info.IsDir() {
		path, err := filepath.Abs(name)
		if filepath.Base(path) == "heartbeat" {
			path = filepath.Join(filepath.Dir(path), simulator.ReplayerName)
		}
		return path, err
	}
	commit, err := exec.Command("git", "rev-parse", "--verify", "--quiet", "--end-of-options", name+"^{commit}").Output()
	if err != nil {
		return "", fmt.Errorf("-against %s: neither a file nor a Git revision", name)
	}
	return buildCommit(strings.TrimSpace(string(commit)), out)
}

// buildCommit builds a commit's simulator with that commit's own Makefile, unless it has been built before.
func buildCommit(commit, out string) (string, error) {
	path := filepath.Join(out, simulator.ReplayerName+"-"+commit[:12])
	if _, err := os.Stat(path); err == nil {
		return filepath.Abs(path)
	}
	log.Printf("building %s", commit[:12])
	tree, err := os.MkdirTemp(out, ".source")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(tree)
	archive := filepath.Join(tree, "source.tar")
	for _, words := range [][]string{
		{"git", "archive", "--output", archive, commit}, {"tar", "-xf", archive, "-C", tree}, {"make", "-C", tree, "simulator", "BIN=bin/heartbeat"},
	} {
		if text, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("%s: %w\n%s", strings.Join(words, " "), err, text)
		}
	}
	if err := os.Rename(filepath.Join(tree, "bin", simulator.ReplayerName), path); err != nil {
		return "", fmt.Errorf("commit %s builds no simulator with this Go release: %w", commit[:12], err)
	}
	return filepath.Abs(path)
}

// errUnsupported means that a build predates a key of the scenario.
var errUnsupported = errors.New("the scenario has a key that the build does not know")

// runner returns one build's observation of each seed, in order.
type runner func(t trial, seeds scenario.Seeds) ([]observation, error)

// observation is one run, as it is saved.
type observation struct {
	Run oracle.RunResult
	// Minority has the time at which each node first reported that it was isolated or in the minority.
	Minority map[string]float64
}

// newBuild returns the runner of a heartbeat-simulator. It saves every run below out, and repeats none.
func newBuild(path, out string, jobs int) runner {
	fingerprint, err := simulator.Fingerprint(path)
	check(err)
	return func(t trial, seeds scenario.Seeds) ([]observation, error) {
		sum := sha256.Sum256([]byte(t.scenario()))
		dir := filepath.Join(out, fingerprint, fmt.Sprintf("%s-%x", t.name, sum[:4]))
		file := filepath.Join(dir, "seeds-"+seeds.String()+".json")
		var all []observation
		if saved, err := os.ReadFile(file); err == nil && json.Unmarshal(saved, &all) == nil {
			return all, nil
		}
		all, err := observe(t, dir, simulator.Options{Replayer: path, Jobs: jobs, Seeds: seeds})
		if err != nil {
			return nil, fmt.Errorf("%s on %s: %w", t.name, path, err)
		}
		data, err := json.Marshal(all)
		if err != nil {
			return nil, err
		}
		return all, os.WriteFile(file, data, 0o666)
	}
}

// observe runs a trial, and leaves its scenario in dir.
func observe(t trial, dir string, opts simulator.Options) ([]observation, error) {
	file := filepath.Join(dir, "scenario.yaml")
	if err := errors.Join(os.MkdirAll(dir, 0o777), os.WriteFile(file, []byte(t.scenario()), 0o666)); err != nil {
		return nil, err
	}
	e, err := simulator.Load(file, nil)
	if err != nil {
		return nil, err
	}
	if t.minority > 0 {
		opts.TraceDir = dir
	}
	res, err := simulator.Run(context.Background(), e, opts)
	if err != nil && strings.Contains(err.Error(), "unknown key") {
		return nil, errUnsupported
	}
	if err != nil {
		return nil, err
	}
	all := make([]observation, len(res.Runs))
	for i, run := range res.Runs {
		if run.BrokenOff != "" {
			return nil, fmt.Errorf("seed %d was aborted: %s", run.Seed, run.BrokenOff)
		}
		all[i].Run = run
		if t.minority == 0 {
			continue
		}
		if all[i].Minority, err = takeConditions(filepath.Join(dir, simulator.TraceName(run.Seed))); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// takeConditions reads observation.Minority from a trace, and removes that.
func takeConditions(path string) (map[string]float64, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	first := map[string]float64{}
	err = trace.Read(f, func(l trace.Line) error {
		if _, known := first[l.Observer]; !known && reportsMinority(l) {
			first[l.Observer] = l.T
		}
		return nil
	})
	return first, errors.Join(err, f.Close(), os.Remove(path))
}

func reportsMinority(l trace.Line) bool {
	if l.Kind == "condition" && l.Condition == "" { // 0.6.0 gives only the reason
		return strings.HasPrefix(l.Text, "only ") || strings.HasPrefix(l.Text, "no other member")
	}
	return l.Condition == "minority" || l.Condition == "isolated"
}
