package virtual

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/testtier"
)

func problemsWithCode(status httpapi.Status, code string) []httpapi.StatusProblem {
	return slices.DeleteFunc(status.Problems, func(p httpapi.StatusProblem) bool { return p.Code != code })
}

func TestBriefOutagesNameTheirHost(t *testing.T) {
	const format = "version: 1\nname: outages\ncluster: {nodes: 5, join: {converged: true}, warmup: 10s}\nduration: 20m\n" +
		"network: {latency: 1ms, loss: %s}\n%s\n"
	const isolate = "partition: {shape: isolate, node: n5}"
	for i, c := range []struct {
		name, loss, timeline string
		after                time.Duration
		want                 []string
	}{
		{"dark for 4s in every 10", "0%", "timeline: [{at: 0s, for: 100s, flap: {down: 4s, up: 6s}, " + isolate + "}]", 78 * time.Second, []string{"n5"}},
		{"long after the last outage", "0%", "timeline: [{at: 0s, for: 100s, flap: {down: 4s, up: 6s}, " + isolate + "}]", 410 * time.Second, nil},
		{"after brief pauses of two others", "0%", "timeline: [{at: 0s, for: 5m, flap: {down: 4s, up: 6s}, " + isolate + "}, " +
			"{at: 15s, for: 3s, pause: n2}, {at: 25s, for: 3s, pause: n3}]", 158 * time.Second, []string{"n5"}},
		{"outages that end in verdicts", "0%", "timeline: [{at: 0s, for: 15s, every: 70s, times: 3, " + isolate + "}]", 250 * time.Second, []string{"n5"}},
		{"one outage", "0%", "timeline: [{at: 0s, for: 4s, " + isolate + "}]", 20 * time.Second, nil},
		{"loss everywhere", "35%", "", 2 * time.Minute, nil},
	} {
		for seed := range uint64(2) {
			t.Run(fmt.Sprint(c.name, ", seed ", seed+1), func(t *testing.T) {
				if i > 0 || seed > 0 {
					testtier.System(t)
				}
				runLinkScenario(t, fmt.Sprintf(format, c.loss, c.timeline), 5, seed+1, func(r linkRun) {
					time.Sleep(c.after)
					var named []string
					for _, p := range problemsWithCode(r.status(t, 0), "repeated_suspicions_seen") {
						named = append(named, p.Subject)
					}
					if !slices.Equal(named, c.want) {
						t.Errorf("%s, seed %d: status names %v, want %v", c.name, seed+1, named, c.want)
					}
				})
			})
		}
	}
}

func TestBlockedTCPIsOneProblem(t *testing.T) {
	runLinks(t, 6, 1, "loss: 0%", "for: 5m, link: {from: n1..n3, to: n4..n6, both: true, cut: true, only: tcp}", func(r linkRun) {
		time.Sleep(5 * time.Second)
		if _, err := r.links(0, true); err != nil {
			t.Error(err)
		}
		time.Sleep(3 * time.Second)
		problems := problemsWithCode(r.status(t, 0), "link_broken")
		if len(problems) != 1 || !strings.HasPrefix(problems[0].Message, "TCP") {
			t.Errorf("want one problem about TCP, got %+v", problems)
		}
	})
}

// The loss is sampled, so about three answers in a hundred call the fault unknown or slow.
func TestDelayHidesNoLoss(t *testing.T) {
	testtier.System(t)
	const fault = "for: 5m, link: {from: n1..n3, to: n4..n6, both: true, delay: 110ms, loss: 15%}"
	const seeds, mostMisses = 9, 3
	var misses []string
	for seed := range uint64(seeds) {
		runLinks(t, 6, seed+1, "loss: 0%", fault, func(r linkRun) {
			time.Sleep(time.Minute)
			incidents := r.status(t, 0).Incidents
			if len(incidents) == 0 {
				t.Errorf("seed %d: status has no incident", seed+1)
			}
			if !hasKind(incidents, "lossy") {
				misses = append(misses, fmt.Sprintf("seed %d: %v", seed+1, incidentKeys(incidents)))
			}
		})
	}
	if len(misses) > mostMisses {
		t.Errorf("status names no loss in %d of %d runs: %v", len(misses), seeds, misses)
	}
}

func TestOutagesAreNamedInAClusterOfThree(t *testing.T) {
	const text = "version: 1\nname: outages\ncluster: {nodes: 3, join: {converged: true}, warmup: 10s}\nduration: 20m\n" +
		"timeline: [{at: 0s, for: 15s, every: 70s, times: 3, partition: {shape: isolate, node: n3}}]\n"
	runLinkScenario(t, text, 3, 1, func(r linkRun) {
		time.Sleep(250 * time.Second)
		if p := problemsWithCode(r.status(t, 0), "repeated_suspicions_seen"); len(p) != 1 || p[0].Subject != "n3" {
			t.Errorf("want one problem about n3, got %+v", p)
		}
	})
}
