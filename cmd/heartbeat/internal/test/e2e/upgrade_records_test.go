//go:build unix

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/testtier"
)

// Records and per-lead leases wait for the last voter of f3e54e8, and then keep such voters out. The way back is the
// one in docs/reference/older-releases.md.
func TestUpgradeToLeadRecords(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	_, old := buildCommit(t, firstWithServices)
	c := &mixedCluster{upgrading: startOld(t, old, 3), old: old}
	n1, n2, n3 := c.agents[0], c.agents[1], c.agents[2]
	prints := func(a *agent, line, want string) {
		t.Helper()
		eventually(t, func() error {
			out, errs, _ := heartbeat(t, nil, append([]string{"--address", a.api}, strings.Fields(line)...)...)
			if text := strings.Join(strings.Fields(out+errs), " "); !strings.Contains(text, want) {
				return fmt.Errorf("%s printed %q, want %q", line, text, want)
			}
			return nil
		})
	}
	hold := func(a *agent, req httpapi.HoldRequest, until func(httpapi.LeadEvent) bool) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var last httpapi.LeadEvent
		seen := errors.New("seen")
		eventually(t, func() error { // the previous stream may still be closing
			err := a.client.HoldLead(ctx, "db", req, func(ev httpapi.LeadEvent) error {
				if last = ev; until(ev) {
					return seen
				}
				return nil
			})
			if errors.Is(err, seen) {
				return nil
			}
			return fmt.Errorf("%w after %+v", err, last)
		})
	}
	short := httpapi.HoldRequest{Lease: "2s"}
	held := func(ev httpapi.LeadEvent) bool { return ev.State == httpapi.LeadHeld }
	refused := func(ev httpapi.LeadEvent) bool {
		if held(ev) {
			t.Errorf("granted beside an old voter: %+v", ev)
		}
		return ev.Cause == httpapi.LeadCauseOldVoters
	}
	voterFile := func(a *agent) string { return filepath.Join(a.home, "voter") }

	c.run(n1, "lead voters --new --lease 3s n1 n2 n3")
	for _, a := range []*agent{n1, n2} {
		c.restart(a, program)
		hold(a, short, refused)
		prints(a, "lead eligible db n1", "need all voters to run this release; upgrade or start")
	}
	c.restart(n3, program)
	prints(n1, "lead eligible db n1", "only n1 may lead db")

	c.restart(n3, old)
	prints(n1, "leads", "2 of 3")
	hold(n1, short, func(ev httpapi.LeadEvent) bool { return held(ev) && ev.LeaseMS == 2000 })
	if err := errors.Join(n3.stop(), os.Remove(voterFile(n3))); err != nil {
		t.Fatal(err)
	}
	c.startAs(n3, old)
	prints(n1, "lead voters n1 n2 n3", "n3 cannot be a voter: it runs an older release")
	prints(n1, "lead eligible db", "n1")

	for _, a := range c.agents {
		if err := errors.Join(a.stop(), os.RemoveAll(voterFile(a))); err != nil {
			t.Fatal(err)
		}
	}
	for _, a := range c.agents {
		a.binary = old
		a.start()
	}
	c.settled()
	c.run(n2, "lead voters --new --lease 3s n1 n2 n3")
	hold(n2, httpapi.HoldRequest{}, held)
}
