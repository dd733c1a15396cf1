package tasks

import (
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
	case t.isGuard(e):
		p.Wrong(at, "%s: %s; %s, or remove it", t, e, emptyAdvice)
	default:
		t.empty = append(t.empty, e)
	}
}

// isGuard reports whether the task would lose a protection, or do something else than intended, without the value.
func (t *Task) isGuard(e emptyKey) bool {
	switch {
	case slices.Contains([]string{"user", "dir", "timezone", "command"}, e.key):
		return true
	case t.kind == hook && slices.Contains([]string{"kind", "state", "name", "service"}, e.key):
		return !e.partly // only one entry of these filters must match, so the others still restrict the events
	}
	return slices.Contains(t.kind.guards, e.key)
}

// Warnings describes each key that was ignored.
func (d Declarations) Warnings() (all []string) {
	for _, t := range d.Tasks {
		for _, e := range t.empty {
			all = append(all, fmt.Sprintf("%s: %s: %s, which is ignored; %s, or remove it", e.place, t, e, emptyAdvice))
		}
	}
	return all
}
