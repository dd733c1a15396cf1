package report

import (
	"strings"

	"heartbeat/simulator/oracle/result"
)

type zones []result.Zone

func zonesOf(r *result.Result) zones { return r.Scenario.Zones }

// String says who is in each zone. It is empty without zones.
func (all zones) String() string {
	if len(all) == 0 {
		return ""
	}
	var parts []string
	for _, z := range all {
		parts = append(parts, z.Name+" = "+z.Nodes)
	}
	return "zones: " + strings.Join(parts, "; ")
}

// mark quotes the zone in the name of a group or fault, because a name such as left reads like a member's state.
func (all zones) mark(text string) string {
	for _, z := range all {
		quoted := `zone "` + z.Name + `"`
		if text == z.Name || text == "zone "+z.Name {
			return quoted
		}
		if rest, ok := strings.CutPrefix(text, "zone "+z.Name+" "); ok && !strings.Contains(rest, "zone ") {
			return quoted + " " + rest
		}
	}
	return text
}
