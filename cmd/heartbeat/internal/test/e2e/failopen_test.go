//go:build unix && system

package e2e

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/testtier"
)

// Like a keepalived script with a weight, a failing check moves the lead only to a host on which it passes.
func TestFailOpenLead(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents := startCluster(t, 3)
	n1, n2, bystander := agents[0], agents[1], agents[2]
	run := func(a *agent, args ...string) {
		t.Helper()
		if _, errs, status := heartbeat(t, nil, append(args, "--address", a.api)...); status != 0 {
			t.Fatal(errs)
		}
	}
	candidates := func(holder string, waiting ...string) {
		t.Helper()
		eventually(t, func() error {
			all, err := n1.client.Leads(t.Context())
			if err != nil || len(all.Leads) != 1 || all.Leads[0].Holder != holder || !slices.Equal(all.Leads[0].Waiting, waiting) {
				return fmt.Errorf("want %q with the candidates %v: %+v, %v", holder, waiting, all, err)
			}
			return nil
		})
	}
	run(n1, "lead", "voters", "n1", "--new", "--lease", "4s")
	for _, a := range agents {
		web := httpapi.ServiceRegistration{Name: "web", ID: "web-1", Checks: []httpapi.ServiceCheck{{TTL: "1h"}}}
		if err := a.client.RegisterService(t.Context(), web); err != nil {
			t.Fatal(err)
		}
	}
	run(bystander, "beat", "web-1") // healthy throughout, but not a candidate
	run(n1, "beat", "web-1", "--fail")
	run(n2, "beat", "web-1", "--fail")
	log := " >> " + filepath.Join(n1.home, "log") + "; sleep 600"
	lead(t, n1, "echo n1"+log, "--service", "web", "--fail-open")
	said(t, n1, "log", 1)
	lead(t, n2, "echo n2"+log, "--service", "web-1", "--fail-open")
	candidates("n1", "n2")

	run(n2, "beat", "web-1")
	candidates("n2")
	said(t, n1, "log", 2)
	run(n2, "beat", "web-1", "--fail")
	candidates("n2", "n1")

	run(n1, "beat", "web-1")
	candidates("n1")
	said(t, n1, "log", 3)
	run(n1, "drain", "web") // a drain is not a failing check
	if got := strings.Join(said(t, n1, "log", 4), " "); got != "n1 n2 n1 n2" {
		t.Errorf("the leaders were %s", got)
	}
}
