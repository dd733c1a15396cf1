package simulator

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/scenario"
	"heartbeat/simulator/testtier/racefree"
)

// childOptions runs each seed in a child process. With HEARTBEAT_BIN, which `make test-long` sets, that is the
// replayer, so a failure repeats. Without it, each run has another goroutine schedule.
func childOptions(t *testing.T) Options {
	t.Helper()
	if bin := os.Getenv("HEARTBEAT_BIN"); bin != "" {
		return Options{Replayer: filepath.Join(filepath.Dir(bin), ReplayerName)}
	}
	if racefree.Detector {
		return Options{Child: []string{racefree.Program(t), "simulate", "child"}}
	}
	t.Setenv("SIMULATOR_CHILD", "1")
	return Options{Child: []string{os.Args[0]}}
}

// stages records the formation of one run.
type stages []string

func (s *stages) Forming(_ uint64, stage string) { *s = append(*s, stage) }
func (*stages) Started(uint64, time.Duration)    {}
func (*stages) Passed(uint64, time.Duration)     {}
func (*stages) Finished(*oracle.RunResult)       {}

func TestChildReportsFormation(t *testing.T) {
	e, err := Parse("forming.yaml", []byte("version: 1\nname: forming\ncluster: {nodes: 5, warmup: 1s}\nduration: 1s\n"))
	if err != nil {
		t.Fatal(err)
	}
	var got stages
	opts := childOptions(t)
	opts.Seeds, opts.Progress = scenario.Seeds{{First: 1, Last: 1}}, &got
	if _, err := Run(t.Context(), e, opts); err != nil {
		t.Fatal(err)
	}
	if !slices.Contains(got, "3 of 5 nodes started") || got[len(got)-1] != "warming up" {
		t.Errorf("the stages are %q", got)
	}
}
