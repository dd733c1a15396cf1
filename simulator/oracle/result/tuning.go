package result

import (
	"io"

	"heartbeat/simulator/oracle"
)

// Tuning is the search for the fastest settings without a wrong verdict, for one or more detectors.
type Tuning struct {
	Version  int      `json:"version"`
	Scenario Scenario `json:"scenario"`
	// Command is the command line that repeats the search.
	Command string  `json:"command"`
	Machine Machine `json:"machine"`
	// Runs and CPU are the totals of all trials.
	Runs int           `json:"runs"`
	CPU  oracle.Number `json:"cpu_s"`
	Arms []TunedArm    `json:"arms"`
	// Partial is true if the search was interrupted. Arms may then be missing.
	Partial bool `json:"partial"`
}

// Write writes the tuning as indented JSON.
func (t *Tuning) Write(w io.Writer) error { return write(w, t) }

// TuneOutcome is the answer for one arm.
type TuneOutcome string

// The outcomes of a search, and of a check of the current settings.
const (
	TuneChange      TuneOutcome = "change"      // other settings are advised
	TuneKeep        TuneOutcome = "keep"        // the current settings are safe, and no safe ones are clearly faster
	TuneNone        TuneOutcome = "none"        // no setting meets the rules
	TuneUnconfirmed TuneOutcome = "unconfirmed" // the search or check was interrupted
	TunePassed      TuneOutcome = "passed"
	TuneFailed      TuneOutcome = "failed"
)

// Safe reports whether the arm's settings have been confirmed.
func (o TuneOutcome) Safe() bool { return o == TuneChange || o == TuneKeep || o == TunePassed }

// TunedArm is the answer for one detector.
type TunedArm struct {
	Label string `json:"label"`
	// Set are the arm's own overrides, as key=value.
	Set      []string    `json:"set"`
	Detector string      `json:"detector"`
	Outcome  TuneOutcome `json:"outcome"`
	// Settings are the advice. With the outcomes none and unconfirmed, they are the last ones that were tried.
	Settings []TunedSetting `json:"settings,omitempty"`
	// Obstacle says which wrong verdict or expectation is behind the outcomes none and failed.
	Obstacle string `json:"obstacle,omitempty"`
	// Before and After measure the current settings and Settings, on the scenario's seeds.
	Before *TunePoint `json:"before,omitempty"`
	After  *TunePoint `json:"after,omitempty"`
	// Evidence is the runs on fresh seeds that Settings have passed.
	Evidence TuneEvidence `json:"evidence,omitzero"`
	// Notes name the faults that the scenario lacks, and those whose verdicts were accepted.
	Notes []string `json:"notes,omitempty"`
	// Gate is the command that checks Settings again.
	Gate string `json:"gate,omitempty"`
	// Curve measures Settings with their timeouts scaled, the shortest first.
	Curve []TunePoint `json:"curve,omitempty"`
}

// Overrides returns the settings that differ from the current ones, as key=value.
func (a *TunedArm) Overrides() (set []string) {
	for _, s := range a.Settings {
		if s.Value != s.Was {
			set = append(set, s.Key+"="+s.Value)
		}
	}
	return set
}

// TunedSetting is one setting of the advice.
type TunedSetting struct {
	Key   string `json:"key"`
	Value string `json:"value"`
	Was   string `json:"was"`
	// LimitedBy names the fault that rules out a lower value. It is empty if none does.
	LimitedBy string `json:"limited_by,omitempty"`
}

// TunePoint is what one group of settings achieves.
type TunePoint struct {
	// Set are the overrides, as key=value.
	Set []string `json:"set"`
	// DeadHost, Crash and Hung are the median times until a node is declared failed. A null value means never. A
	// point of a curve has only DeadHost.
	DeadHost oracle.Number `json:"dead_host_s"`
	Crash    oracle.Number `json:"crash_s,omitempty"`
	Hung     oracle.Number `json:"hung_s,omitempty"`
	// Wrong counts the wrong verdicts in Runs runs of the scenario as written, and WrongRuns the runs with any.
	Wrong     int `json:"wrong"`
	WrongRuns int `json:"wrong_runs"`
	Runs      int `json:"runs"`
	// IdlePackets and Packets are sent per node and second: without faults, and in the scenario.
	IdlePackets oracle.Number `json:"idle_packets,omitempty"`
	Packets     oracle.Number `json:"packets"`
}

// TuneEvidence is a series of runs without a wrong verdict.
type TuneEvidence struct {
	Seeds string `json:"seeds"`
	// Runs counts two for each seed: as written, and with each fault a quarter longer.
	Runs  int           `json:"runs"`
	Hours oracle.Number `json:"hours"`
	// MeanHours is the lower bound, at 95% confidence, of the mean time between runs with a wrong verdict.
	MeanHours oracle.Number `json:"mean_hours,omitempty"`
}
