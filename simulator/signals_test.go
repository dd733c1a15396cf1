package simulator

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

func runText(t *testing.T, body string, set ...string) *result.Result {
	t.Helper()
	res, err := Run(t.Context(), parse(t, "version: 1\nname: test\nnetwork: {latency: 1ms}\n"+body, set...), Options{T: t})
	if err != nil || res.Summary.BrokenOff > 0 {
		t.Fatalf("%v: %+v", err, res)
	}
	return res
}

// By default, memberlist sends a message only four times in so small a cluster. A member can thus miss a
// refutation or a leave, so the test raises that number.
func TestUpstreamIsMemberlistAlone(t *testing.T) {
	res := runText(t, `cluster: {nodes: 5, services: {web: all}, sessions: {each: 1}}
timeline:
  - {at: 1s, for: 2s, pause: {node: n2}}
  - {at: 10s, kill: {node: n5}}
  - {at: 10s, leave: {node: n4}}
  - {at: 40s, start: {node: n5}}
duration: 50s
expect:
  - {detected: {max: 30s}}
  - {false_positives: {max: 0}}
  - {state_at_end: {node: n5, is: alive}}
  - {missing: {service: web, max: 1h}}
`, "detector=upstream", "encryption=true", "gossip.retransmit_mult=16")
	for i, check := range res.Checks {
		if check.Holds != (i < 3) || i == 3 && !strings.Contains(check.Text, "Not measured") {
			t.Errorf("%+v", check)
		}
	}
	run := res.Runs[0]
	if c := run.Crashes[0]; c.First < 4 || !slices.Equal(c.Unreachable, c.Times) {
		t.Errorf("memberlist has one signal, after a suspicion of at least 4 s: %+v", c)
	}
	if run.Verdicts.Sum() != 3 {
		t.Errorf("three nodes declare n5 failed, and n4 has left: %+v", run.Verdicts)
	}
	var typed oracle.Number
	for _, rate := range run.SentByType {
		typed += rate.BytesOut
		if slices.Contains([]string{"testimony", "state", "unicast", "other"}, rate.Type) {
			t.Errorf("it sent messages of heartbeat: %+v", rate)
		}
	}
	if math.Abs(float64(typed/run.Load.UDP.BytesOut)-1) > 0.1 {
		t.Errorf("the types add up to %v of %v bytes", float64(typed), float64(run.Load.UDP.BytesOut))
	}
}

// A roll call would make the isolated node declare the others failed within seconds.
func TestMemberlistDetectorGivesNoVerdictOfOurs(t *testing.T) {
	res := runText(t, `cluster: {nodes: 6, detector: memberlist}
timeline: [{at: 1s, for: 60s, partition: {groups: [n1]}}]
duration: 61s
`, "suspicion.mult=30")
	if p := res.Runs[0].Partitions; len(p) != 1 || p[0].First < 30 {
		t.Errorf("a verdict came before memberlist's shortest timeout of 30 s: %+v", p)
	}
}

func TestBothSignalsAreMeasured(t *testing.T) {
	run := runText(t, `cluster: {nodes: 8, warmup: 35s}
timeline:
  - {at: 1s, for: 5s, pause: {node: n2, machine: true}}
  - {at: 20s, kill: {node: n5, machine: true}}
duration: 40s
`, "verdict.silence=10s").Runs[0]
	c := run.Crashes[0]
	if len(c.Unreachable) != 7 || len(c.Times) != 7 || c.Unreachable[6] >= c.Times[0] {
		t.Errorf("every observer should withdraw the host before any verdict: %+v", c)
	}
	if w := run.Withdrawals; w.Total <= 7 || w.Needless != 0 {
		t.Errorf("withdrawing a frozen host counts, but is not needless: %+v", w)
	}
	if len(run.SentByType) == 0 {
		t.Error("no traffic by message type")
	}
}

func TestBriefOutages(t *testing.T) {
	for _, tc := range []struct {
		outage, limit string
		brief         bool
	}{{"5s", "0", true}, {"8s", "0", false}, {"8s", "8s", true}} {
		res := runText(t, fmt.Sprintf(`cluster: {nodes: 7, warmup: 35s}
zones: {rack: {nodes: n1}}
timeline: [{at: 1s, for: %s, partition: {groups: [rack]}}]
duration: 15s
expect: [{false_positives: {max: 0}}, {brief_outages: {max: 0}}]
`, tc.outage), "verdict.silence=1s", "brief_outage="+tc.limit)
		run, check := res.Runs[0], res.Checks[1]
		want := 0
		if tc.brief {
			want = run.Verdicts.Justified.Sum()
		}
		if run.Verdicts.Justified.Sum() < 6 || run.Verdicts.Brief != want || !res.Checks[0].Holds || check.Holds == tc.brief {
			t.Fatalf("%+v: %+v, %+v", tc, run.Verdicts, res.Checks)
		}
		if tc.brief && (check.Vary != "verdict.silence=1s,1.5s,2s,4s" || run.Declared[1][0] != 'b') {
			t.Errorf("%+v: vary %q, declared %q", tc, check.Vary, run.Declared)
		}
		if p := run.Partitions; len(p) != 1 || p[0].At != 1 || p[0].First > 5 {
			t.Errorf("%+v: %+v", tc, p)
		}
	}
}
