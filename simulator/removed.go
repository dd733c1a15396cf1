package simulator

import (
	"slices"
	"strings"
	"time"

	"heartbeat/gossip/usertext"
	"heartbeat/gossip/usertext/setting"
	"heartbeat/simulator/oracle/result"
)

// Reopen returns the experiment that a stored result came from, without its overrides of removed settings.
func Reopen(res *result.Result) (*Experiment, error) {
	set := slices.DeleteFunc(slices.Clone(res.Scenario.Set), func(override string) bool {
		key, _, _ := strings.Cut(override, "=")
		return setting.Removed(strings.TrimPrefix(strings.TrimSpace(key), "cluster.settings.")) != nil
	})
	if silence := res.Settings["verdict.silence"]; len(set) < len(res.Scenario.Set) && silence != "" {
		set = append(set, "verdict.silence="+silence) // verdict.patience may have raised it
	}
	return Parse(res.Scenario.Name, []byte(res.Scenario.Source), set...)
}

// keepStoredPatience preserves the meaning of a stored scenario with verdict.patience, which raised verdict.silence.
func (e *Experiment) keepStoredPatience(silence time.Duration) error {
	patience, err := usertext.Duration(e.Scenario.RemovedSettings()["verdict.patience"])
	if err != nil || patience <= silence {
		return nil
	}
	return e.Scenario.Set("verdict.silence", patience.String())
}
