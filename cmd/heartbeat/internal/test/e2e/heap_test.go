//go:build unix

package e2e

import (
	"fmt"
	"testing"
)

func TestAgentPacesItsHeapUnlessTheUserDoes(t *testing.T) {
	t.Parallel()
	for variable, want := range map[string]float64{"GOGC=": 25, "GOGC=70": 70, "GOMEMLIMIT=1GiB": 100} {
		a := newAgent(t, "n1")
		a.env = append(a.env, variable)
		a.start()
		eventually(t, func() error {
			metrics, err := a.client.Metrics(t.Context())
			if got := metrics["go_gc_gogc_percent"]; err != nil || got != want {
				return fmt.Errorf("with %s, the collector's target is %v%%: %v", variable, got, err)
			}
			return nil
		})
	}
}
