package config

import (
	"strings"
	"testing"
)

func TestRemovedSettingNamesItsStep(t *testing.T) {
	for name, src := range map[string]Sources{
		"file":     {File: write(t, "verdict:\n  patience: 10s\n")},
		"dotted":   {File: write(t, "verdict.patience: 10s\n")},
		"variable": {Env: []string{"HEARTBEAT_VERDICT_PATIENCE=10s"}},
		"flag":     {Flags: set(t, "verdict.patience=10s")},
	} {
		const want = "the setting verdict.patience was removed: delete it, and set verdict.silence to its value"
		_, err := Resolve(src)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "did you mean") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
