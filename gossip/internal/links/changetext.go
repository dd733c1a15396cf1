package links

import (
	"fmt"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/cause"
	"heartbeat/gossip/internal/base/incident"
	"heartbeat/membership"
)

// changeText words a step of an incident that began that long before.
func changeText(view *membership.View, c incident.Change, duration time.Duration) string {
	span := cause.Span(duration)
	switch c.State {
	case incident.Started:
		return fmt.Sprintf("started %s ago: %s", span, c.Message)
	case incident.Resumed:
		return fmt.Sprintf("happened again, %s after it first began: %s", span, c.Message)
	case incident.Changed:
		return fmt.Sprintf("changed after %s: %s", span, c.Message)
	}
	after := " after " + span
	if c.Returns > 0 {
		after = fmt.Sprintf(", %s after the first of %d outages began", span, c.Returns+1)
	}
	if good := recovery(view, c.Brief, after); good != "" {
		return good
	}
	return "ended" + after + ": " + c.Message
}

// recovery words the end of an incident by what has become of its members. An incident also ends when they leave, or
// when a worse one takes its place, and that is no good news. It returns "" if they have not all fared alike.
func recovery(view *membership.View, b incident.Brief, after string) string {
	all := func(names []string, is func(membership.Member) bool) bool {
		return len(names) > 0 && !slices.ContainsFunc(names, func(name string) bool {
			member, _ := view.Member(name)
			return !is(member)
		})
	}
	alive := func(m membership.Member) bool { return m.State == membership.Alive }
	departed := func(m membership.Member) bool { return m.State == membership.Left || m.State == 0 }
	lost := b.Lost.Names
	if b.Lost.Size == 0 {
		if b.To.Size == 0 || !all(slices.Concat(b.From.Names, b.To.Names), alive) {
			return ""
		}
		return fmt.Sprintf("the links %s work again%s", incident.Ends(b.From.Label, b.To.Label), after)
	}
	who, is := incident.Names(b.Lost), "are"
	if b.Lost.Size == 1 {
		is = "is"
	}
	switch {
	case all(lost, alive):
		return fmt.Sprintf("%s %s back%s", who, is, after)
	case all(lost, isRunning):
		return fmt.Sprintf("%s %s back%s, but probation is not over", who, is, after)
	case all(lost, departed):
		return fmt.Sprintf("the outage of %s ended%s, by a leave or a removal", who, after)
	}
	return ""
}
