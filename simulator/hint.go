package simulator

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"heartbeat/simulator/scenario"
)

// governing returns the setting that has most influence on an expectation, and whether a larger value helps to meet
// it. The key is empty if there is none.
func governing(sc *scenario.Scenario, e *scenario.Expectation) (key string, raise bool) {
	has := func(is func(scenario.Step) bool) bool { return slices.ContainsFunc(sc.Timeline, is) }
	timeout := func(ours string) string {
		if sc.Cluster.Detector != "verdicts" {
			return "suspicion.mult"
		}
		return ours
	}
	switch {
	case e.FalseAlarms != nil, e.NoVerdicts, e.ViewChanges != nil:
		if has(func(s scenario.Step) bool { return s.Stall != nil || s.Pause != nil && !s.Pause.Machine }) &&
			!has(func(s scenario.Step) bool { return s.Pause != nil && s.Pause.Machine }) {
			return timeout("verdict.stall"), true
		}
		return timeout("verdict.silence"), true
	case e.BriefOutages != nil:
		return timeout("verdict.silence"), true
	case e.Justified != nil:
		return timeout("verdict.silence"), e.Justified.Min == 0
	case e.Detected != nil:
		if has(func(s scenario.Step) bool { return s.Kill != nil && s.Kill.Machine }) {
			return timeout("verdict.silence"), false
		}
		return timeout("verdict.restart"), false
	case (e.Converged != nil || e.StateAtEnd != nil) && sc.Cluster.Detector != scenario.Upstream:
		return "heal.interval", false
	case e.Joined != nil:
		return "gossip.interval", false
	case e.Suspicions != nil, e.Refutations != nil, e.Load != nil, e.Missing != nil:
		return "probe.interval", true
	case e.Misrouted != nil:
		return "probe.interval", false
	case e.Unheld != nil:
		return "cluster.leads.lease", false
	case e.Released != nil:
		return "sessions.grace", false
	}
	return "", false
}

// vary returns the argument of --vary that tries the current value of the governing setting and others in the
// direction that helps, or "".
func (e *Experiment) vary(expected *scenario.Expectation, settings map[string]string) string {
	key, raise := governing(e.Scenario, expected)
	current, factors := settings[key], []float64{0.25, 0.5, 0.75, 1}
	if raise {
		factors = []float64{1, 1.5, 2, 4}
	}
	if key == "cluster.leads.lease" {
		current = e.Scenario.Cluster.Leads.Lease.String()
	}
	var values []string
	for _, factor := range factors {
		value := ""
		if d, err := time.ParseDuration(current); err == nil && d > 0 {
			value = time.Duration(float64(d) * factor).Round(time.Millisecond).String()
		} else if n, err := strconv.Atoi(current); err == nil && n > 0 {
			value = strconv.Itoa(int(float64(n) * factor))
		} else { // off, or derived from other settings
			value = time.Duration(float64(4*time.Second) * factor).String()
		}
		if _, err := e.With(key + "=" + value); err == nil && !slices.Contains(values, value) {
			values = append(values, value)
		}
	}
	if len(values) == 0 {
		return ""
	}
	return key + "=" + strings.Join(values, ",")
}
