package report

import (
	"strings"

	"heartbeat/simulator/result"
)

type (
	zone  struct{ name, nodes string }
	zones []zone
)

// zonesOf reads the zones from the scenario's description. A result has no field for them, because earlier releases
// refuse a result with an unknown field.
func zonesOf(r *result.Result) (all zones) {
	for line := range strings.Lines(r.Scenario.Words) {
		if text, ok := strings.CutPrefix(line, "Zone "); ok {
			text, _, _ = strings.Cut(strings.TrimRight(text, ".\n"), ";")
			name, nodes, _ := strings.Cut(text, ": ")
			all = append(all, zone{name, nodes})
		}
	}
	return all
}

// String says who is in each zone. It is empty without zones.
func (all zones) String() string {
	if len(all) == 0 {
		return ""
	}
	var parts []string
	for _, z := range all {
		parts = append(parts, z.name+" = "+z.nodes)
	}
	return "zones: " + strings.Join(parts, "; ")
}

// mark quotes the zone in the name of a group or fault, because a name such as left reads like a member's state.
func (all zones) mark(text string) string {
	for _, z := range all {
		quoted := `zone "` + z.name + `"`
		if text == z.name || text == "zone "+z.name {
			return quoted
		}
		if rest, ok := strings.CutPrefix(text, "zone "+z.name+" "); ok && !strings.Contains(rest, "zone ") {
			return quoted + " " + rest
		}
	}
	return text
}
