package simulator

import (
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

func TestVaryFollowsTheReason(t *testing.T) {
	for i, tt := range []struct {
		name, pause string
		set         []string
		helps       string
	}{
		{"frozen host", "for: 10s, pause: {node: n2, machine: true}", nil, "verdict.silence="},
		{"paused process", "for: 10s, pause: {node: n2}", nil, "verdict.stall="},
		{"bad setting", "for: 4s, pause: {node: n2, machine: true}", []string{"verdict.silence=1ms"}, "verdict.silence="},
		{"rejecting cut", "for: 3s, partition: {groups: [n2], reject: true}", nil, "verdict.restart="},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if i > 0 {
				testtier.System(t)
			}
			e, err := Parse("test.yaml", []byte(`version: 1
name: test
cluster: {nodes: 4, warmup: 35s}
network: {latency: 1ms}
seeds: 1-2
duration: 35s
timeline: [{at: 1s, `+tt.pause+`}]
expect: [{no_verdicts: true}]`), tt.set...)
			if err != nil {
				t.Fatal(err)
			}
			res, err := Run(t.Context(), e, Options{T: t})
			if err != nil {
				t.Fatal(err)
			}
			if vary := res.Checks[0].Vary; !strings.HasPrefix(vary, tt.helps) {
				t.Errorf("vary %q, want %q", vary, tt.helps)
			}
		})
	}
}
