//go:build system

package simulator

import (
	"fmt"
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

// TestEvidence checks how long each kind of evidence delays a verdict, with a quorum of witnesses and without one.
func TestEvidence(t *testing.T) {
	testtier.System(t)
	const (
		spared   = "{false_alarms: {max: 0, observers: healthy}}" // in virtual time, the timers of the paused node run on
		failed   = "{state_at_end: {node: n2, is: failed}}"
		detected = spared + ", {detected: {by: all-live, max: 9s}}"
		hang     = "{at: 0s, for: END, pause: {node: n2}}"
		long     = "verdict.stall: 1m"
	)
	for _, c := range []struct{ name, settings, timeline, duration, expect string }{
		{"short pause", "", "{at: 1s, for: 5s, pause: {node: n2}}", "15s", spared},
		{"hang", "", hang, "11s", failed},
		{"long pause within verdict.stall", long, "{at: 1s, for: 50s, pause: {node: n2}}", "60s", spared},
		{"hang beyond verdict.stall", long, hang, "67s", failed},
		{"power loss during a stall", long, hang + ", {at: 15s, kill: {node: n2, machine: true}}", "25s", detected},
		{"kill during a stall", long, hang + ", {at: 15s, kill: {node: n2}}", "25s", detected},
		{"frozen host", long, "{at: 0s, for: END, pause: {node: n2, machine: true}}", "11s", failed},
		{"blocked TCP", long, hang + ", {at: 0s, for: END, link: {from: all, to: n2, only: tcp, cut: true}}", "11s", failed},
	} {
		for _, nodes := range []int{2, 3, 10} {
			t.Run(fmt.Sprintf("%s, %d nodes", c.name, nodes), func(t *testing.T) {
				e, err := Parse("evidence.yaml", fmt.Appendf(nil, `{version: 1, name: evidence, network: {latency: 1ms},
  cluster: {nodes: %d, join: {converged: true}, settings: {%s}}, timeline: [%s], duration: %s, expect: [%s]}`,
					nodes, c.settings, strings.ReplaceAll(c.timeline, "END", c.duration), c.duration, c.expect))
				if err != nil {
					t.Fatal(err)
				}
				holds(t, e)
			})
		}
	}
}
