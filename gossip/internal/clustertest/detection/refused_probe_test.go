package detection

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Whose machine refuses packets is failed though neither the engine's suspicion nor the patience would end here.
func TestVerdictOnAVanishedProcess(t *testing.T) {
	nodes := harness.Cluster(t, 5, func(c *gossip.Config) {
		judging(c)
		c.SuspicionMult, c.VerdictSilence = 64, time.Hour
	})
	if err := nodes[4].Close(); err != nil {
		t.Fatal(err)
	}
	for _, n := range nodes[:4] {
		harness.Eventually(t, func() error { return harness.WantCounts(n, 4, 1, 0) })
		if c, ok := lastChange(n, membership.ChangeFailed, "n5"); !ok || !strings.HasSuffix(c.Reason, membership.ProcessGone) {
			t.Errorf("%s: n5 failed by %v: %s", harness.Name(n), c.By, c.Reason)
		}
	}
}

// A refusal ends a probe, however long it would wait for an answer.
func TestProbeEndsAtARefusal(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 3, func(c *gossip.Config) {
			judging(c)
			c.ProbeInterval = time.Minute // refusals count for only two intervals, which a busy machine could miss
		})
		crashed := membership.Target{Name: "n3", Addr: nodes[2].Self().Addr}
		if err := nodes[2].Close(); err != nil {
			t.Fatal(err)
		}
		harness.Eventually(t, func() error { // a host sends few refusals per second
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			result := harness.Parts(nodes[0]).Prober.ProbeSuspect(ctx, membership.Probe{Subject: crashed, Wait: time.Hour})
			if result.Postponed || !result.Refused || result.Answered {
				return fmt.Errorf("the probe has ended with %+v", result)
			}
			return nil
		})
	})
}

// A node accuses a member as soon as its machine has refused a packet, long before the engine does; never one that runs.
func TestRefusalIsAnAccusation(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 3, func(c *gossip.Config) {
			judging(c)
			c.ProbeInterval = time.Hour // so that the engine itself accuses nobody
		})
		n, runs, crashed := nodes[0], nodes[1].Self(), nodes[2].Self()
		if err := nodes[2].Close(); err != nil {
			t.Fatal(err)
		}
		accused := func(m membership.Member) bool {
			return slices.ContainsFunc(n.Journal(m.Name), func(e membership.Entry) bool { return e.Kind == membership.EntryAccused })
		}
		harness.Eventually(t, func() error { // a machine gives few such answers a second
			for _, m := range []membership.Member{runs, crashed} {
				if !harness.Parts(n).Tap.Send(m.Addr, wire.EncodeAck(1)) {
					t.Fatalf("no packet to %s", m.Name)
				}
			}
			if !accused(crashed) {
				return errors.New("n3 is not accused")
			}
			return nil
		})
		if accused(runs) {
			t.Error("n2 is accused, and runs")
		}
	})
}

// With verdict.restart the verdict on a process that is gone waits for it to come back.
func TestVerdictWaitsForARestart(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 5, func(c *gossip.Config) {
			judging(c)
			c.VerdictRestart = time.Hour
		})
		if err := nodes[4].Close(); err != nil {
			t.Fatal(err)
		}
		for _, n := range nodes[:4] {
			harness.Eventually(t, func() error {
				if c, ok := n.Case("n5"); !ok || c.Patience != time.Hour {
					return fmt.Errorf("%s judges n5 after %v", harness.Name(n), c.Patience)
				}
				return nil
			})
			if err := harness.WantState(n, "n5", membership.Suspect); err != nil {
				t.Error(err)
			}
		}
	})
}
