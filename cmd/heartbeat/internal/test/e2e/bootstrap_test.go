//go:build unix && system

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

// The setting bootstraps the voters once. The same configuration on wiped hosts must not do it again.
func TestVotersAreBootstrappedOnce(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	start := func(permit bool) []*agent {
		var agents []*agent
		env := []string{"VOTERS_BOOTSTRAP=n1,n2,n3"}
		for _, name := range []string{"n1", "n2", "n3"} {
			a := newAgent(t, name, env...)
			if permit && name == "n1" {
				if err := os.WriteFile(filepath.Join(a.home, "bootstrap-voters"), nil, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			env = append(env[:1], "CLUSTER_SEEDS="+a.start().Advertise)
			agents = append(agents, a)
		}
		eventually(t, agents[0].sees(3, 0, 0))
		return agents
	}
	voters := func(a *agent) int {
		all, err := a.client.Leads(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return len(all.Voters)
	}

	// The wiped hosts start first, so they have had longer to bootstrap than the others.
	wiped := start(false)
	began := time.Now()
	first := start(true)
	eventually(t, func() error {
		if n := voters(first[2]); n != 3 || !strings.Contains(first[0].output(), "bootstrapped the voters") {
			return fmt.Errorf("%d voters", n)
		}
		return nil
	})
	if _, err := os.Stat(filepath.Join(first[0].home, "bootstrap-voters")); err == nil {
		t.Error("the permit can be used again")
	}
	for _, a := range wiped {
		if n := voters(a); n != 0 {
			t.Errorf("after %v, wiped host %s has %d voters", time.Since(began), a.name, n)
		}
	}
}
