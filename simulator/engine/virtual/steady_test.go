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

const twoRegions = "network: {latency: 1ms}\nzones: {a: {nodes: 50%, latency: 130ms}, b: {nodes: rest}}\n"

// runSteady runs f after the nodes have been on that network for a warm-up.
func runSteady(t *testing.T, nodes int, warmup, network string, f func(linkRun)) {
	t.Helper()
	const format = "version: 1\nname: steady\ncluster: {nodes: %d, join: {converged: true}, warmup: %s}\nduration: 4h\n%s\n"
	runLinkScenario(t, fmt.Sprintf(format, nodes, warmup, network), nodes, 1, f)
}

// Each limit is well above the figure in measurements.md, and below the traffic without the mechanism.
func TestLastingConditionsAreCheap(t *testing.T) {
	for i, c := range []struct {
		name, network string
		most          float64 // UDP packets per node and second
	}{
		{"round trips at the threshold of slow", "network: {latency: 100ms, jitter: 1ms}", 3},
		{"slow links", "network: {latency: 150ms, jitter: 1ms}", 4.5},
		{"a lossy host", "network: {latency: 1ms}\nzones: {bad: {nodes: n6, loss: 15%}}", 8},
		{"heavy loss", "network: {latency: 1ms, loss: 40%}", 18},
	} {
		t.Run(c.name, func(t *testing.T) {
			if i > 0 {
				testtier.System(t)
			}
			runSteady(t, 6, "3m", c.network, func(r linkRun) {
				rates := r.rates(packetsSent)
				time.Sleep(2 * time.Minute)
				mean, _ := rates()
				t.Logf("%s: %.1f packets per node and second", c.name, mean)
				if mean > c.most {
					t.Errorf("%s: want at most %.1f", c.name, c.most)
				}
			})
		})
	}
}

func hasKind(incidents []httpapi.Incident, kind string) bool {
	return slices.ContainsFunc(incidents, func(i httpapi.Incident) bool { return i.Kind == kind })
}

const cutBetweenRegions = twoRegions + "timeline: [{at: 0s, for: 2m, link: {from: n2, to: n6, both: true, cut: true}}]"

func TestDelayHidesNoCut(t *testing.T) {
	testtier.System(t)
	runSteady(t, 6, "2m", cutBetweenRegions, func(r linkRun) {
		began := time.Now()
		for _, step := range []struct {
			at  time.Duration
			cut bool
		}{{70 * time.Second, true}, {145 * time.Second, false}} {
			time.Sleep(time.Until(began.Add(step.at)))
			incidents := r.status(t, 3).Incidents
			if hasKind(incidents, "broken") != step.cut || !hasKind(incidents, "slow") {
				t.Errorf("after %v, status has the incidents %v", step.at, incidentKeys(incidents))
			}
			links, err := r.links(3, false)
			if err != nil || strings.Contains(rows(links), "broken n2 n6") != step.cut {
				t.Errorf("after %v, links says %q, %v", step.at, rows(links), err)
			}
		}
	})
}

func TestCutBetweenRegionsIsRecordedUnasked(t *testing.T) {
	testtier.System(t)
	runSteady(t, 6, "2m", cutBetweenRegions, func(r linkRun) {
		var states []string
		for _, fields := range r.incidentsDuring(t, 3, 3*time.Minute) {
			if fields["fault"] == "broken" {
				states = append(states, fields["state"])
			}
		}
		if !slices.Equal(states, []string{"started", "ended"}) {
			t.Errorf("the events of the cut are %v", states)
		}
	})
}

// The first delay prompts more tests than the budget for slow links has, and the congestion cancels them.
func TestPastDelayHidesNoSlowHost(t *testing.T) {
	testtier.System(t)
	const timeline = `network: {latency: 1ms}
timeline:
  - {at: 0s, for: 100s, link: {from: all, to: all, delay: 170ms}}
  - {at: 170s, for: 1m, link: {from: n3, to: all, both: true, delay: 170ms}}`
	runSteady(t, 9, "20s", timeline, func(r linkRun) {
		time.Sleep(170 * time.Second)
		events := r.incidentsDuring(t, 0, 40*time.Second)
		if len(events) == 0 || events[0]["fault"] != "slow" {
			t.Errorf("n3 has been slow for 40s, and the incident events are %v", events)
		}
	})
}

func TestSlowLinksAdviseTheProfile(t *testing.T) {
	const oneHost = "network: {latency: 1ms}\nzones: {far: {nodes: n4, latency: %s}}"
	for network, advised := range map[string]bool{
		"network: {latency: 130ms}":   true,
		twoRegions:                    true,
		fmt.Sprintf(oneHost, "130ms"): false,
		fmt.Sprintf(oneHost, "190ms"): true,
	} {
		runSteady(t, 4, "30s", network, func(r linkRun) {
			incidents := r.status(t, 0).Incidents
			if !hasKind(incidents, "slow") || strings.Contains(fmt.Sprint(incidents), "profile: wan") != advised {
				t.Errorf("with %s, the incidents are %+v", network, incidents)
			}
		})
	}
}

// Nobody asks, so only the background tests can end the problem.
func TestRepairIsNoticedAfterHours(t *testing.T) {
	testtier.System(t)
	for _, fault := range []string{"delay: 150ms", "loss: 15%", "cut: true, only: udp"} {
		timeline := "timeline: [{at: 0s, for: 2h, link: {from: n4, to: n1..n3, both: true, " + fault + "}}]"
		runSteady(t, 4, "35s", "network: {latency: 1ms}\n"+timeline, func(r linkRun) {
			problems := func() (count int) {
				for _, n := range r.nodes {
					count += len(n.current().Problems())
				}
				return count
			}
			time.Sleep(2*time.Hour - time.Second)
			before := problems()
			time.Sleep(90 * time.Second)
			if after := problems(); before == 0 || after > 0 {
				t.Errorf("%s: %d problems before the repair, and %d after it", fault, before, after)
			}
		})
	}
}
