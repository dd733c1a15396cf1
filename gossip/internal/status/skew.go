package status

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"heartbeat/gossip/internal/component"
)

var _ = component.DeclareProblems(map[string]component.ProblemType{
	"clock_skew": {Severity: component.Warning, Subject: "member",
		Message: "the clock of $member is $offset $direction the cluster's; schedules and displayed times are wrong there",
		Command: "date -u", RunOn: "$member"},
})

// maxSkew is far more than a survey takes, which is the error of the comparison.
const maxSkew = 30 * time.Second

// skewed compares the members' wall clocks with their median. Of two, the later one counts, because a host without a
// time source boots in the past.
func skewed(self string, now time.Time, reports map[string]*message) (findings []Finding) {
	clocks := map[string]time.Time{self: now.Round(0)}
	for member, report := range reports {
		if report.Wall != 0 {
			clocks[member] = time.UnixMilli(report.Wall)
		}
	}
	sorted := slices.SortedFunc(maps.Values(clocks), time.Time.Compare)
	for member, clock := range clocks {
		offset, direction := clock.Sub(sorted[len(sorted)/2]), "ahead of"
		if offset < 0 {
			direction = "behind"
		}
		if offset.Abs() > maxSkew {
			args := map[string]string{"member": member, "offset": roughly(offset.Abs()), "direction": direction}
			findings = append(findings, classify(component.Problem{Code: "clock_skew", Args: args}, member))
		}
	}
	return findings
}

func roughly(d time.Duration) string {
	const day, year = 24 * time.Hour, 365 * 24 * time.Hour
	switch {
	case d >= 2*year:
		return strconv.Itoa(int(d/year)) + " years"
	case d >= 2*day:
		return strconv.Itoa(int(d/day)) + " days"
	}
	return d.Round(time.Second).String()
}
