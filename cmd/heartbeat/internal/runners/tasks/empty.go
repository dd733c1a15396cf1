package tasks

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"heartbeat/gossip/usertext/yamltext"
)

// emptyKey is a key without a value, as an unset variable leaves it.
type emptyKey struct {
	key, place string
	partly     bool // it is a list that also has other entries
}

func (e emptyKey) String() string {
	if e.partly {
		return e.key + " has an empty entry"
	}
	return e.key + " is empty"
}

const emptyAdvice = "is a variable unset? Give a value"

// isEmpty reports whether a value is missing, blank or an empty list.
func isEmpty(node *yaml.Node) bool {
	return yamltext.IsNull(node) || len(node.Content) == 0 && strings.TrimSpace(node.Value) == ""
}

// empty refuses an empty guard or required key, and notes any other.
func (p *parser) empty(t *Task, key string, at *yaml.Node, partly bool) {
	switch e := (emptyKey{key, p.Place(at), partly}); {
	case slices.Contains(t.kind.required, key):
		p.Wrong(at, "%s: %s; %s", t, e, emptyAdvice)
	case key == "user" || slices.Contains(t.kind.guards, key):
		p.Wrong(at, "%s: %s; %s, or remove it", t, e, emptyAdvice)
	default:
		t.empty = append(t.empty, e)
	}
}

// hazard says what the task does because the key is ignored; "" if it only gets a harmless default.
func (t *Task) hazard(e emptyKey) string {
	switch {
	case e.key == "dir":
		return "it runs in / as " + cmp.Or(t.user, "the runner's user, usually root")
	case e.key == "timezone":
		return "it runs in each host's own time zone"
	case e.key == "command":
		return "nothing is reloaded when the file changes"
	case t.kind != hook:
	case e.key == "tag" && e.partly: // all tags must match, but only one entry of the other lists
		return "it runs for all events that have the other tags"
	case !e.partly && slices.Contains([]string{"kind", "state", "name", "tag", "service"}, e.key):
		return "it runs for events with any " + e.key
	}
	return ""
}

// Warnings describes each key that was ignored.
func (d Declarations) Warnings() (all []string) {
	for _, t := range d.Tasks {
		for _, e := range t.empty {
			effect := ""
			if hazard := t.hazard(e); hazard != "" {
				effect = ", so " + hazard
			}
			all = append(all, fmt.Sprintf("%s: %s: %s, which is ignored%s; %s, or remove it", e.place, t, e, effect, emptyAdvice))
		}
	}
	return all
}

// hazards describes the ignored keys that the cluster's status warns about.
func (d Declarations) hazards() (all []string) {
	for _, t := range d.Tasks {
		for _, e := range t.empty {
			if hazard := t.hazard(e); hazard != "" {
				all = append(all, fmt.Sprintf("%s: %s, so %s", t, e, hazard))
			}
		}
	}
	return all
}
