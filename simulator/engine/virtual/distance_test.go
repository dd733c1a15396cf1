package virtual

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"heartbeat/membership"
	"heartbeat/simulator/testtier"
)

const threeRegions = "network: {latency: 1ms}\n" +
	"zones: {a: {nodes: rest, latency: 130ms}, b: {nodes: rest, latency: 130ms}, c: {nodes: rest, latency: 130ms}}\n"

// The limits are memberlist's figures, except for the single host, beside which memberlist sends 9.6.
func TestDistanceIsCheap(t *testing.T) {
	testtier.System(t)
	for _, c := range []struct {
		name, network string
		nodes         int
		most          float64 // packets per node and second
	}{
		{"jitter", "network: {latency: 120ms, jitter: 40ms}", 10, 2.23},
		{"three regions", threeRegions, 10, 2.23},
		{"round trips at probe.timeout", "network: {latency: 200ms, jitter: 1ms}", 10, 2.23},
		{"round trips above probe.timeout", "network: {latency: 230ms, jitter: 5ms}", 10, 2.23},
		{"a host at 1.8 s", "network: {latency: 1ms}\nzones: {far: {nodes: n10, latency: 900ms}}", 10, 2.5},
		{"a LAN of three", "network: {latency: 1ms}", 3, 2.11},
		{"three regions of one node", threeRegions, 3, 2.11},
	} {
		runSteady(t, c.nodes, "3m", c.network, func(r linkRun) {
			rates := r.rates(func(n *node) uint64 { return n.load().PacketsOut + n.load().SegmentsOut })
			time.Sleep(12 * time.Minute) // under jitter, this can include an inquiry
			mean, _ := rates()
			t.Logf("%s: %.2f packets per node and second", c.name, mean)
			if mean > c.most {
				t.Errorf("%s: want at most %.2f", c.name, c.most)
			}
		})
	}
}

// The delay outlasts several of its rare notices. Its end must not wait for the next sample.
func TestLastingDelayIsOneIncident(t *testing.T) {
	testtier.System(t)
	const lasts = 25*time.Minute + 40*time.Second
	const delay = "network: {latency: 1ms}\ntimeline:\n" +
		"  - {at: 0s, for: %v, link: {from: n1..n2, to: n3..n5, both: true, delay: 130ms}}\n%s"
	for name, step := range map[string]string{
		"one observer":          "",
		"the observer dies":     "  - {at: 7m, kill: {nodes: n1, machine: true}}",
		"the observer restarts": "  - {at: 7m, restart: {nodes: n1, down: 100ms}}",
		"the observer is slow":  "  - {at: 7m, for: 15m, stall: {nodes: n1, late: 500ms..1500ms}}",
	} {
		runSteady(t, 5, "20s", fmt.Sprintf(delay, lasts, step), func(r linkRun) {
			states := func(during time.Duration) (states []string) {
				for _, fields := range r.incidentsDuring(t, 3, during) {
					if fields["fault"] == "slow" && fields["state"] != "changed" {
						states = append(states, fields["state"])
					}
				}
				return states
			}
			if got := states(lasts); !slices.Equal(got, []string{"started"}) {
				t.Errorf("%s: the events during the delay are %v", name, got)
			}
			if got := states(30 * time.Second); !slices.Equal(got, []string{"ended"}) {
				t.Errorf("%s: the events within 30s of its end are %v", name, got)
			}
		})
	}
}

// Each pause makes a few routine probes late, which prompts tests that find nothing.
func TestOccasionalPausesHideNoSlowHost(t *testing.T) {
	testtier.System(t)
	const timeline = `network: {latency: 1ms}
timeline:
  - {at: 0s, for: 600ms, every: 13300ms, times: 90, pause: {nodes: one}}
  - {at: 25m, for: 2m, link: {from: n3, to: all, both: true, delay: 170ms}}`
	runSteady(t, 4, "20s", timeline, func(r linkRun) {
		time.Sleep(25 * time.Minute)
		events := r.incidentsDuring(t, 0, 40*time.Second)
		if len(events) == 0 || events[0]["fault"] != "slow" {
			t.Errorf("n3 has been slow for 40s, and the incident events are %v", events)
		}
	})
}

// The partition outlasts all suspicions, so only the healer can end it.
func TestPartitionFromDistantMembersHeals(t *testing.T) {
	testtier.System(t)
	const timeline = `network: {latency: 230ms, jitter: 1ms}
timeline:
  - {at: 0s, for: 2m, partition: {groups: [n1..n2]}}`
	runSteady(t, 5, "1m", timeline, func(r linkRun) {
		time.Sleep(2*time.Minute + 8*time.Second)
		for i, n := range r.nodes {
			if alive := n.current().View().Count(membership.Alive); alive != len(r.nodes) {
				t.Errorf("8s after the partition, n%d lists %d members as alive", i+1, alive)
			}
		}
	})
}
