package simulator

import (
	"maps"
	"strings"
	"testing"

	"heartbeat/simulator/oracle/result"
)

func TestStoredScenarioWithRemovedSettingsOpens(t *testing.T) {
	for _, c := range []struct {
		name, cluster string
		set           []string
		want          map[string]string
	}{
		{"ignored", "settings: {verdict.quorum: 4, verdict.patience: 2s}}", nil, nil},
		{"a long patience", "settings: {verdict.patience: 10s}}", nil, map[string]string{"verdict.silence": "10s"}},
		{"zones that are read again", "settings: {verdict.witnesses: 7}}\nzones: {a: {nodes: 50%}, b: {nodes: 50%}}",
			[]string{"nodes=12"}, nil},
	} {
		e, err := Parse("old.yaml", []byte("version: 1\nname: old\ncluster: {nodes: 6, "+c.cluster), c.set...)
		if err != nil {
			t.Errorf("%s: %v", c.name, err)
		} else if got := e.Scenario.Cluster.Settings; !maps.Equal(got, c.want) || len(e.Scenario.RemovedSettings()) == 0 {
			t.Errorf("%s: the settings are %v, and the removed ones %v", c.name, got, e.Scenario.RemovedSettings())
		}
	}
}

func TestRemovedSettingOverridesOnlyInAStoredResult(t *testing.T) {
	var res result.Result
	res.Scenario.Name, res.Scenario.Source = "old", "version: 1\nname: old\ncluster: {nodes: 6}"
	res.Scenario.Set = []string{"verdict.patience=9s", "cluster.settings.verdict.quorum=4", "probe.interval=2s"}
	res.Settings = map[string]string{"verdict.silence": "9s"}
	e, err := Reopen(&res)
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"verdict.silence": "9s", "probe.interval": "2s"}
	if got := e.Scenario.Cluster.Settings; !maps.Equal(got, want) {
		t.Errorf("the settings are %v, want %v", got, want)
	}
	if _, err := e.With("verdict.quorum=4"); err == nil || !strings.HasSuffix(err.Error(), "was removed: delete it") {
		t.Errorf("a new override: %v", err)
	}
}
