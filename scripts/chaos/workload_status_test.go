//go:build linux

package main

import (
	"strings"
	"testing"
	"time"
)

func TestStatusChecker(t *testing.T) {
	const never = time.Hour
	for name, c := range map[string]struct {
		servedUntil       time.Duration
		first             string // the kind of the first event
		verdict, problems string
		want              string
	}{
		"an outage that is named":      {time.Second, kindFault, verdictBroken, "lead_no_leader=vip", ""},
		"an outage without a problem":  {time.Second, kindFault, verdictOK, "", "is zero, although vip"},
		"another problem":              {time.Second, kindFault, verdictBroken, "job_failed=vip2", "does not name vip"},
		"no quorum, without the name":  {time.Second, kindFault, verdictPartial, "leads_unknown=", "does not name vip"},
		"no quorum, with the name":     {time.Second, kindFault, verdictPartial, "leads_unknown=db,vip", ""},
		"a missing report":             {time.Second, kindFault, verdictPartial, "no_report=", ""},
		"a short outage":               {100 * time.Second, kindFault, verdictOK, "", ""},
		"a quiet cluster":              {never, kindQuiet, verdictOK, "", ""},
		"a false alarm":                {never, kindQuiet, verdictBroken, "task_failed=n1", "is not zero after two minutes"},
		"a problem during a fault":     {never, kindFault, verdictBroken, "task_failed=n1", ""},
		"a problem of a recent outage": {100 * time.Second, kindQuiet, verdictBroken, "lead_no_leader=vip", ""},
	} {
		h := history{{Kind: c.first}}
		for at := time.Second; at < 150*time.Second; at += statusEvery {
			if at <= c.servedUntil {
				h = append(h, event{At: at, Kind: kindServed, Key: "vip"})
			}
			h = append(h, event{At: at, Kind: kindStatus, Host: "n1", Key: c.verdict, Value: uint64(at), Text: c.problems})
		}
		var f findings
		checkStatus(h, &f)
		if got := strings.Join(f.violations, "\n"); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
