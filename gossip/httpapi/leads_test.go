package httpapi

import (
	"context"
	"errors"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip"
)

// leadClient returns a client of a real node that can be a voter.
func leadClient(t *testing.T) *Client {
	t.Helper()
	cfg := gossip.Local()
	cfg.Name, cfg.Port = "n1", 0
	node, err := gossip.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Close() })
	if err := node.OpenVoter(filepath.Join(t.TempDir(), "voter")); err != nil {
		t.Fatal(err)
	}
	c, _ := clientOf(t, ServerConfig{Node: node, Ready: func() (bool, string) { return true, "" }})
	return c
}

// One voter decides, one client holds the lead, gives it back, and has it again.
func TestLeads(t *testing.T) {
	t.Parallel()
	c := leadClient(t)
	ctx, cancel := context.WithTimeout(t.Context(), 40*time.Second)
	defer cancel()

	if got, err := c.Leads(ctx); err != nil || len(got.Voters) != 0 || got.Voters == nil || got.Leads == nil {
		t.Errorf("before there are voters: %+v, %v", got, err)
	}
	refused(t, "a change of voters that do not exist", ProblemLead, func() error { _, err := c.NameVoters(ctx, VotersRequest{Names: []string{"n1"}}); return err })
	refused(t, "two voters", ProblemLead, func() error {
		_, err := c.NameVoters(ctx, VotersRequest{Names: []string{"n1", "n2"}, New: true})
		return err
	})
	for _, req := range []VotersRequest{{PreviousLease: "5s"}, {PreviousLease: "11m", New: true}} {
		req.Names = []string{"n1"}
		refused(t, "a wrong previous lease", ProblemBadRequest, func() error { _, err := c.NameVoters(ctx, req); return err })
	}
	refused(t, "the fence of a lead that is not held", ProblemLeadStale, func() error {
		return c.ConfirmFence(ctx, "db", FencedRequest{Number: "7"})
	})
	got, err := c.NameVoters(ctx, VotersRequest{Names: []string{"n1"}, New: true, Lease: "3s"})
	if err != nil || len(got.Voters) != 1 || !got.Voters[0].Leads || got.LeaseMS != 3000 {
		t.Fatalf("%+v, %v", got, err)
	}

	var states []string
	var number string
	done := errors.New("seen enough")
	err = c.HoldLead(ctx, "db", HoldRequest{}, func(ev LeadEvent) error {
		if ev.State == LeadWaiting {
			return nil
		}
		states = append(states, ev.State)
		number = ev.Number
		if left := time.Duration(ev.Until) - gossip.Clock(); ev.Clock != gossip.ClockID() || left <= 0 || left > 3*time.Second {
			t.Errorf("%v are left by clock %q: %+v", left, ev.Clock, ev)
		}
		if len(states) < 2 {
			return nil
		}
		return done
	})
	if !errors.Is(err, done) || strings.Join(states, " ") != "held renewed" {
		t.Fatalf("%v, %v", states, err)
	}
	if err := c.ReleaseLead(ctx, "db", ReleaseRequest{Number: number}); err != nil {
		t.Errorf("release: %v", err)
	}
	list, err := c.Leads(ctx)
	if err != nil || len(list.Leads) != 1 || list.Leads[0].Holder != "" {
		t.Errorf("after the release: %+v, %v", list, err)
	}
	if held, err := c.HoldsLead(ctx, "db"); held || err != nil {
		t.Errorf("held %t, %v after the release", held, err)
	}
	refused(t, "moving what nobody has", ProblemLead, func() error { _, err := c.MoveLead(ctx, "db", ""); return err })
	refused(t, "a name that is none", ProblemLead, func() error { return c.HoldLead(ctx, "a b", HoldRequest{}, nil) })
	refused(t, "a number that is none", ProblemBadRequest, func() error { return c.ReleaseLead(ctx, "db", ReleaseRequest{Number: "x"}) })
}

func refused(t *testing.T, what, kind string, call func() error) {
	t.Helper()
	var problem *APIError
	if err := call(); !errors.As(err, &problem) || problem.Type != kind || problem.Status < http.StatusBadRequest {
		t.Errorf("%s: %v, want a problem of type %s", what, err, kind)
	}
}
