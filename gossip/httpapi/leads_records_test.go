package httpapi

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip"
)

// An embedder writes the record, and the API and the metrics show it.
func TestLeadRecord(t *testing.T) {
	t.Parallel()
	node, c, h := contractNode(t)
	bootstrap(t, node)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(node.OverrideEligible(ctx, "job", "n1"))
	l, err := node.Campaign(ctx, "job", gossip.CampaignOptions{Lease: 5 * time.Second, Eligible: true})
	must(err)
	run, err := l.StartRun(ctx, gossip.RunOptions{ID: "monday"})
	must(err)
	must(l.FinishRun(ctx, run, 3))
	if again, err := l.StartRun(ctx, gossip.RunOptions{ID: "monday"}); !run.Started || again.Started || err != nil {
		t.Errorf("the first start is %+v, the second %+v, %v", run, again, err)
	}
	must(l.SetEligible(ctx, "n2"))
	refused(t, "forgetting a held lead", ProblemLead, func() error { return c.ForgetLead(ctx, "job") })
	must(l.Release(ctx))
	if err := l.SetEligible(ctx, "n1"); !errors.Is(err, gossip.ErrStaleToken) {
		t.Errorf("a write after the release: %v", err)
	}
	refused(t, "an old token", ProblemLeadStale, func() error {
		return c.SetEligible(ctx, "job", EligibleRequest{Term: l.Term(), Nodes: []string{"n1"}})
	})
	refused(t, "an override in the leader's route", ProblemBadRequest, func() error {
		return c.SetEligible(ctx, "job", EligibleRequest{Nodes: []string{"n1"}})
	})
	for _, req := range []HoldRequest{{Lease: "900ms"}, {Priority: 256}, {Priority: -1}, {Preempt: "2h"}} {
		refused(t, "terms out of range", ProblemBadRequest, func() error { return c.HoldLead(ctx, "job", req, nil) })
	}

	list, err := c.Leads(ctx)
	must(err)
	got := list.Leads[0]
	if got.LeaseMS != 5000 || got.Cause != LeadCauseNotEligible || !slices.Equal(got.Eligible, []string{"n2"}) ||
		!strings.Contains(got.Reason, "heartbeat lead eligible job NODE") || got.Run.ID != "monday" || *got.Run.ExitCode != 3 {
		t.Errorf("%+v with the run %+v", got, got.Run)
	}
	_, _, metrics := h.do(t, "GET", "/metrics", "")
	for _, want := range []string{
		`lead_run_state{lead="job",state="failed"} 1`, `lead_run_exit_code{lead="job"} 3`, `lead_vacant{cause="not_eligible",lead="job"} 1`,
	} {
		if !strings.Contains(metrics, want) {
			t.Errorf("the metrics lack %s", want)
		}
	}
	must(node.ForgetLead(ctx, "job"))
	if list, err = c.Leads(ctx); err != nil || len(list.Leads) != 0 {
		t.Errorf("after forgetting: %+v, %v", list, err)
	}
}
