package simulator

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"heartbeat/gossip"
	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/scenario"
)

// timeoutOf returns the setting that would have delayed a verdict, by its recorded cause and evidence.
func timeoutOf(cause, evidence string) string {
	switch {
	case cause == "unreliable":
		return "probe.timeout"
	case evidence == "stalled":
		return stallKey
	case evidence == "refused":
		return restartKey
	case cause == "suspicion_timeout", cause == "cut_off":
		return multKey
	}
	return silenceKey
}

// limitsVerdicts reports whether an expectation only bounds the verdicts on running nodes from above.
func limitsVerdicts(e *scenario.Expectation) bool {
	if e.Justified != nil {
		return e.Justified.Min == 0
	}
	return e.FalseAlarms != nil || e.NoVerdicts || e.BriefOutages != nil
}

// commonTimeout returns the timeout behind most false positives, or "". Adopted verdicts do not count.
func commonTimeout(runs []oracle.RunResult) string {
	counts, most := map[string]int{}, ""
	for i := range runs {
		for _, example := range runs[i].Examples {
			if key := timeoutOf(example.Cause, example.Evidence); example.Cause != "record" {
				if counts[key]++; counts[key] > counts[most] {
					most = key
				}
			}
		}
	}
	return most
}

// outageTimeout returns the timeout behind the verdicts about nodes that were cut off.
func outageTimeout(runs []oracle.RunResult) string {
	if slices.ContainsFunc(runs, func(r oracle.RunResult) bool { return r.Rejected > 0 }) {
		return "verdict.restart"
	}
	return "verdict.silence"
}

// lever returns the setting most likely to affect a failed expectation, and whether to raise it. The key may be empty.
func lever(sc *scenario.Scenario, e *scenario.Expectation, runs []oracle.RunResult) (key string, raise bool) {
	timeout := func(ours string) string {
		if sc.Cluster.Detector != gossip.DetectorVerdicts {
			return "suspicion.mult"
		}
		return ours
	}
	switch {
	case e.FalseAlarms != nil, e.NoVerdicts, e.ViewChanges != nil:
		return timeout(cmp.Or(commonTimeout(runs), outageTimeout(runs))), true
	case e.BriefOutages != nil:
		return timeout(outageTimeout(runs)), true
	case e.Justified != nil:
		return timeout("verdict.silence"), e.Justified.Min == 0
	case e.Detected != nil:
		if slices.ContainsFunc(sc.Timeline, func(s scenario.Step) bool { return s.Kill != nil && s.Kill.Machine }) {
			return timeout("verdict.silence"), false
		}
		return timeout("verdict.restart"), false
	case (e.Converged != nil || e.StateAtEnd != nil) && !scenario.IsLibrary(sc.Cluster.Detector):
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

func (e *Experiment) current(key string, settings map[string]string) string {
	if key == "cluster.leads.lease" {
		return e.Scenario.Cluster.Leads.Lease.String()
	}
	return settings[key]
}

// vary returns the argument of --vary with the lever's current value and others, the nearest first, or "".
func (e *Experiment) vary(expected *scenario.Expectation, res *result.Result) string {
	key, raise := lever(e.Scenario, expected, res.Runs)
	current, factors := e.current(key, res.Settings), []float64{1, 0.75, 0.5, 0.25}
	if raise {
		factors = []float64{1, 1.5, 2, 4}
	}
	if raise && key == "verdict.restart" { // its default is far shorter than any outage
		factors = []float64{1, 4, 10, 20}
	}
	var values []string
	for _, factor := range factors {
		value := ""
		if d, err := time.ParseDuration(current); err == nil && d > 0 {
			value = time.Duration(float64(d) * factor).Round(time.Millisecond).String()
		} else if n, err := strconv.Atoi(current); err == nil && n > 0 {
			value = strconv.Itoa(int(float64(n) * factor))
		} else { // off, or derived from other settings
			value = time.Duration(float64(8*time.Second) * factor).String()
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
