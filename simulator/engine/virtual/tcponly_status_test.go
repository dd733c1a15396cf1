package virtual

import (
	"strings"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

func TestDeadHostHasNoBrokenLinksWhereOnlyTCPPasses(t *testing.T) {
	testtier.System(t)
	const text = `
version: 1
name: tcp-only
cluster: {nodes: 5, join: {converged: true}, warmup: 10s}
network: {latency: 1ms}
duration: 10m
timeline:
  - {at: 0s, for: 5m, link: {from: all, to: all, cut: true, only: udp}}
  - {at: 150s, kill: {nodes: n2, machine: true}}
`
	for seed := uint64(1); seed <= *incidentSeeds; seed++ {
		runLinkScenario(t, text, 5, seed, func(r linkRun) {
			time.Sleep(160 * time.Second)
			status := r.status(t, 0)
			if !strings.Contains(status.Headline, "is blocked") || !strings.Contains(status.Headline, "n2 has failed") {
				t.Errorf("seed %d: %s", seed, status.Headline)
			}
			for _, p := range status.Problems {
				if p.Code == "link_broken" && strings.Contains(p.Message, "n2") {
					t.Errorf("seed %d: %s", seed, p.Message)
				}
			}
		})
	}
}
