package status

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"heartbeat/gossip/internal/component"
)

func TestNoKindCrowdsOutAnother(t *testing.T) {
	for _, reporter := range []string{"n1", "n2"} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 3)
			for i := range 2000 {
				c.report(reporter, "member_failed", "member", fmt.Sprintf("spot-%04d", i))
			}
			for i := range maxOfKind + 1 {
				c.report(reporter, "fan_stuck", "rpm", fmt.Sprint(i))
			}
			c.report(reporter, "state_unsaved", "file", "board", "error", "disk full")
			var got []string
			for _, f := range c.survey().Findings {
				got = append(got, f.Code+" "+f.Args["similar"])
			}
			if want := []string{"member_failed 1999", "fan_stuck 10", "state_unsaved "}; !slices.Equal(got, want) {
				t.Fatalf("reported by %s: got %q, want %q", reporter, got, want)
			}
			want := "2000 members have failed or are unreachable: " +
				"spot-0000, spot-0001, spot-0002, spot-0003, spot-0004 and 1995 more"
			if f := c.survey().Findings[0]; f.Message != want || f.Args["member"] != "spot-0000" {
				t.Errorf("got %+v, want the message %q", f, want)
			}
		})
	}
}

func TestCausesTakeNoRoomInAReport(t *testing.T) {
	var findings []Finding
	for i := range 250 {
		args := map[string]string{"member": fmt.Sprint("n", i), "failed_for": "1m12.5s", "evidence": "mass_failure"}
		findings = append(findings, Finding{Code: "member_failed", Severity: "critical", Args: args})
	}
	if got := toReported(findings); len(got) != len(findings) {
		t.Errorf("a report has room for %d of %d failures", len(got)-1, len(findings))
	}
	if findings[0].Args["evidence"] == "" {
		t.Error("the node's own finding has lost its evidence")
	}
}

func TestEveryKindKeepsALineInAFullList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const kinds = 80
		c := newCluster(t, 1)
		for i := range kinds * maxOfKind {
			c.report("n1", fmt.Sprint("kind", i%kinds), "n", fmt.Sprint(i))
		}
		codes := make(map[string]bool)
		findings := c.survey().Findings
		for _, f := range findings {
			codes[f.Code] = true
		}
		if len(findings) != maxFindings+1 || len(codes) != kinds+1 || !codes["more_problems"] {
			t.Errorf("%d findings with %d codes, want %d with %d", len(findings), len(codes), maxFindings+1, kinds+1)
		}
	})
}

func TestFoldingCallsNoCutLinkAFirewall(t *testing.T) {
	var findings []Finding
	for i := range maxOfKind + 1 {
		args := map[string]string{"member": fmt.Sprint("m", i), "state": []string{"tcp-blocked", "broken"}[min(i, 1)]}
		findings = append(findings, classify(component.Problem{Code: "link_broken", Args: args}, "n1"))
	}
	if folded := fold(findings, nil, "n1"); len(folded) != 1 || !strings.Contains(folded[0].Message, "10 more faulty links, of several kinds") {
		t.Errorf("got %+v", folded)
	}
}
