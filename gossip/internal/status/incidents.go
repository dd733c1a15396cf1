package status

import (
	"slices"

	"heartbeat/gossip/internal/base/incident"
	"heartbeat/gossip/internal/component"
)

// Explained returns the findings with one for each cut, and for each large group of failed members, in place of those
// about their links and members.
func (s *Survey) Explained(incidents []incident.Incident) []Finding {
	rest := slices.Clone(s.unfolded)
	var grouped []Finding
	for _, i := range incidents {
		switch {
		case i.IsCut():
			rest = withoutLinks(rest, i)
			few, many := i.To, i.From
			if len(few) > len(many) {
				few, many = many, few
			}
			args := map[string]string{"member": few[0], "state": i.Kind}
			f := classify(component.Problem{Code: "link_broken", Args: args}, slices.Sorted(slices.Values(many))...)
			f.describe(s.self)
			f.Message = i.Message
			grouped = append(grouped, f)
		case i.Kind == incident.Failed && len(i.From) > maxOfKind && s.omitted["member_failed"] == 0:
			var members []Finding
			rest = slices.DeleteFunc(rest, func(f Finding) bool {
				inGroup := f.Code == "member_failed" && slices.Contains(i.From, f.Subject)
				if inGroup {
					members = append(members, f)
				}
				return inGroup
			})
			if len(members) > 0 {
				f := summarize(members, len(members), s.self)
				f.Message = i.Message
				grouped = append(grouped, f)
			}
		}
	}
	if len(grouped) == 0 {
		return s.Findings
	}
	findings := append(grouped, s.shorten(rest)...)
	Sort(findings)
	return findings
}

func withoutLinks(findings []Finding, cut incident.Incident) (kept []Finding) {
	for _, f := range findings {
		if f.Code == "link_broken" {
			f.Nodes = slices.DeleteFunc(slices.Clone(f.Nodes), func(node string) bool {
				return cut.Separates(node, f.Subject) || cut.Separates(f.Subject, node)
			})
		}
		if len(f.Nodes) > 0 {
			kept = append(kept, f)
		}
	}
	return kept
}
