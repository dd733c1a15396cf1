// Package result defines the JSON formats of simulation results, comparisons, sweeps and load curves. It is what
// result.json holds, and knows neither engines nor reports.
package result

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"heartbeat/gossip/usertext"
	"heartbeat/simulator/oracle"
)

// Version is the version of the format. A reader refuses newer ones.
const Version = 1

// Result is one scenario under one group of settings.
type Result struct {
	Version int `json:"version"`
	// Scenario describes the scenario that was run.
	Scenario Scenario `json:"scenario"`
	// Engine is virtual, netns or compose. A table that mixes results from different engines must name the engines.
	Engine string `json:"engine"`
	// Settings lists all node settings with their effective values.
	Settings map[string]string `json:"settings"`
	// Seeds are the requested seeds, in the syntax of a scenario file.
	Seeds string `json:"seeds"`
	// Command is the command line that repeats the run.
	Command string `json:"command"`
	// Partial is true if the simulation was interrupted. Runs then contains only the finished runs, and no expectation
	// passes.
	Partial bool `json:"partial"`
	// Machine describes the host that ran the simulation.
	Machine Machine `json:"machine"`
	// Began is the start time, Wall the elapsed wall-clock time, and CPU the total CPU time of all runs.
	Began time.Time     `json:"began"`
	Wall  oracle.Number `json:"wall_s"`
	CPU   oracle.Number `json:"cpu_s"`
	// Runs has one entry for each finished seed, in the order of the seeds.
	Runs []oracle.RunResult `json:"runs"`
	// Summary aggregates all runs.
	Summary oracle.Summary `json:"summary"`
	// Faults has one line for each fault, in the order of time.
	Faults []Fault `json:"faults,omitempty"`
	// Timeline shows one of the runs over time.
	Timeline *Timeline `json:"timeline,omitempty"`
	// Checks reports whether each expectation holds.
	Checks []oracle.Outcome `json:"checks"`
}

// Scenario identifies what was run, overrides included.
type Scenario struct {
	Name        string `json:"name"`
	Description string `json:"description,omitempty"`
	// Source is the file's text, before the overrides.
	Source string `json:"source,omitempty"`
	// Set lists the overrides, as key=value.
	Set []string `json:"set,omitempty"`
	// Words describes the timeline in prose.
	Words string `json:"words"`
	// Profile and Detector are the nodes' settings profile and failure detector.
	Profile  string `json:"profile,omitempty"`
	Detector string `json:"detector,omitempty"`
	// Changed lists the settings that override the profile, by name.
	Changed map[string]string `json:"changed,omitempty"`
	// Nodes and End repeat the cluster size and the run's duration, for use in tables.
	Nodes int           `json:"nodes"`
	End   oracle.Number `json:"end_s"`
	// Bands are the faults of the first seed over time, for the heatmap.
	Bands []oracle.Band `json:"bands"`
	// Zones are sorted by name.
	Zones []Zone `json:"zones,omitempty"`
	// Lossy is true if the network, a zone or a step loses a share of the packets.
	Lossy bool `json:"lossy,omitempty"`
}

// Zone is a named group of nodes.
type Zone struct {
	Name string `json:"name"`
	// Nodes are in the syntax of a scenario file, such as n1..n4.
	Nodes string `json:"nodes"`
}

// Machine is what the figures were measured on.
type Machine struct {
	OS   string `json:"os"`
	Arch string `json:"arch"`
	CPUs int    `json:"cpus"`
	Go   string `json:"go"`
	// Version is the heartbeat version.
	Version string `json:"version"`
	// Build names the executable that ran the seeds, with a prefix of its SHA-256 sum.
	Build string `json:"build,omitempty"`
}

// Holds says whether all runs were finished and all expectations hold.
func (r *Result) Holds() bool {
	if r.Partial {
		return false
	}
	failed := slices.ContainsFunc(r.Checks, func(c oracle.Outcome) bool { return !c.Holds })
	aborted := slices.ContainsFunc(r.Runs, func(run oracle.RunResult) bool { return run.BrokenOff != "" })
	return !failed && !aborted
}

// Inconclusive reports whether expectations failed, but only in runs with an unplanned pause.
func (r *Result) Inconclusive() bool {
	failed := slices.ContainsFunc(r.Checks, func(c oracle.Outcome) bool { return !c.Holds && !c.Inconclusive })
	return !failed && slices.ContainsFunc(r.Checks, func(c oracle.Outcome) bool { return c.Inconclusive })
}

// FailingSeed returns a seed that broke an expectation or was aborted.
func (r *Result) FailingSeed() (uint64, bool) {
	for _, c := range r.Checks {
		if len(c.Seeds) > 0 {
			return c.Seeds[0], true
		}
	}
	for i := range r.Runs {
		if r.Runs[i].BrokenOff != "" {
			return r.Runs[i].Seed, true
		}
	}
	return 0, false
}

// Write writes the result as indented JSON.
func (r *Result) Write(w io.Writer) error { return write(w, r) }

func write(w io.Writer, v any) error {
	data, err := json.MarshalIndent(v, "", " ")
	if err != nil {
		return fmt.Errorf("encode the result: %w", err)
	}
	if _, err := w.Write(append(data, '\n')); err != nil {
		return fmt.Errorf("write the result: %w", err)
	}
	return nil
}

// Read reads a result back. It refuses other versions. It ignores unknown fields, which later releases may add.
func Read(in io.Reader) (*Result, error) {
	// A decoder stops at the first wrong byte, so a huge file of another kind is not read into memory.
	var data json.RawMessage
	decoder := json.NewDecoder(usertext.NewReader(in))
	if err := decoder.Decode(&data); err != nil {
		return nil, fmt.Errorf("not a result file: %w", err)
	}
	if _, err := decoder.Token(); err != io.EOF {
		return nil, errors.New("not a result file: more text follows the result")
	}
	var head struct {
		Version int `json:"version"`
	}
	if err := json.Unmarshal(data, &head); err != nil {
		return nil, fmt.Errorf("not a result file: %w", err)
	}
	if head.Version != Version {
		return nil, fmt.Errorf("the result has format version %d, but this release reads version %d", head.Version, Version)
	}
	var r Result
	if err := json.Unmarshal(data, &r); err != nil {
		return nil, fmt.Errorf("read the result: %w", err)
	}
	return &r, nil
}
