package simulator

import (
	"fmt"
	"strings"
	"time"

	"heartbeat/gossip"
	"heartbeat/simulator/engine/virtual"
	"heartbeat/simulator/oracle"
	"heartbeat/simulator/scenario"
)

// Experiment is a scenario with its overrides, ready to be run. It keeps the
// text that it came from, so that child processes and reports have it too.
type Experiment struct {
	Scenario *scenario.Scenario

	name   string
	source string
	set    []string
	extra  extra
	// stretched and stopAtWrong are set by asTrial.
	stretched, stopAtWrong bool
	// timing is derived here, because reading the settings during a run would draw from its seed.
	timing oracle.Timing
	// patience is the detector's longest timeout, and is derived here likewise.
	patience time.Duration
}

// options are what this program knows about scenarios. They encrypt by default because agents do.
var options = scenario.Options{
	CheckSetting: CheckSetting,
	Detectors:    append(gossip.Detectors(), scenario.Upstream, scenario.Replacement),
	Encryption:   true,
}

// CheckSetting says what is wrong with a setting of the nodes, or nil.
func CheckSetting(key, value string) error {
	cfg := gossip.LAN()
	return cfg.Set(key, value)
}

// Load reads a built-in scenario or a file and applies overrides, each
// key=value as scenario.Scenario.Set takes them. Errors name file and line, or
// the override.
func Load(nameOrPath string, set []string) (*Experiment, error) {
	name, data, err := scenario.Read(nameOrPath)
	if err != nil {
		return nil, err
	}
	return Parse(name, data, set...)
}

// Parse is Load for a text; name stands for the file in errors.
func Parse(name string, text []byte, set ...string) (*Experiment, error) {
	sc, err := scenario.Parse(name, text, options)
	if err != nil {
		return nil, err
	}
	e := &Experiment{Scenario: sc, name: name, source: string(text)}
	return e, e.override(set)
}

// With is the same experiment with further overrides.
func (e *Experiment) With(set ...string) (*Experiment, error) {
	return Parse(e.name, []byte(e.source), append(append([]string(nil), e.set...), set...)...)
}

func (e *Experiment) override(set []string) error {
	for _, kv := range set {
		key, value, ok := strings.Cut(kv, "=")
		if !ok {
			return fmt.Errorf("--set %s: expected key=value", kv)
		}
		if err := e.Scenario.Set(key, value); err != nil {
			return err
		}
		e.set = append(e.set, kv)
	}
	if err := e.Scenario.Validate(); err != nil {
		return err
	}
	cfg, err := virtual.NodeConfig(e.Scenario)
	if err != nil {
		return err
	}
	if err := e.keepStoredPatience(cfg.VerdictSilence); err != nil {
		return err
	}
	e.timing = oracle.LifeguardTiming(e.Scenario.Cluster.Nodes, cfg.ProbeInterval, cfg.AwarenessMax, cfg.SuspicionMult, cfg.SuspicionMaxTimeoutMult)
	e.timing.Grace = cfg.SessionGrace
	e.patience = usualTimeout(e.Scenario, &cfg)
	if e.Scenario.Cluster.Detector != gossip.DetectorVerdicts { // a suspicion may never be confirmed
		e.patience *= time.Duration(cfg.SuspicionMaxTimeoutMult)
	}
	cfg.Name = scenario.NodeName(0)
	if err := cfg.Validate(); err != nil {
		return fmt.Errorf("%s: invalid node settings:\n%w", e.name, err)
	}
	return nil
}
