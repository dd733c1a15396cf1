package links

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/cause"
	"heartbeat/gossip/internal/incident"
	"heartbeat/membership"
)

// changeText words a step of an incident that began that long before. present are the incidents that last.
func changeText(view *membership.View, c incident.Change, duration time.Duration, present []incident.Brief) string {
	span := cause.Span(duration)
	switch c.State {
	case incident.Started:
		// Such a date may be that of a saved list which had the members alive, even if their records are newer by now.
		if c.Lost.Size > 0 && c.Since.Before(view.Self().FirstSeen) {
			return "began before this node started: " + c.Message
		}
		return fmt.Sprintf("first seen %s ago: %s", span, c.Message)
	case incident.Resumed:
		return fmt.Sprintf("seen again, %s after the first time: %s", span, c.Message)
	case incident.Changed:
		return fmt.Sprintf("changed after %s: %s", span, c.Message)
	}
	after := " after " + span
	if c.Returns > 0 {
		after = fmt.Sprintf(", %s after the first of %d outages began", span, c.Returns+1)
	}
	if c.Lost.Size == 0 && c.To.Size > 0 {
		return endOfLinkFault(view, c.Brief, after, present)
	}
	return endOfOutage(view, c.Brief, after)
}

// An incident also ends when its members leave, or when a worse one takes its place. So an end is worded by the state
// of the members, and names only the fault that is gone: a cut may have given way to loss. That fault is "no longer
// seen", because a node that has restarted or was cut off may only lack the observer's notices.

// linkFaults names the kinds of incident.
var linkFaults = map[string]string{
	incident.Broken: "cut", incident.OneWay: "one-way cut", incident.UDPBlocked: "blocking of UDP",
	incident.TCPBlocked: "blocking of TCP", incident.LargeLost: "loss of large packets", incident.Lossy: "packet loss",
	incident.Slow: "delay",
}

func endOfLinkFault(view *membership.View, b incident.Brief, after string, present []incident.Brief) string {
	fault := "the " + cmp.Or(linkFaults[b.Kind], "fault") + " " + incident.Ends(b.From.Label, b.To.Label)
	switch {
	case !allMembers(view, slices.Concat(b.From.Names, b.To.Names), isAlive):
		return fault + " is no longer tracked" + after + ": not all of these members are listed as alive"
	case slices.ContainsFunc(present, func(other incident.Brief) bool { return other.Absorbs(b) }):
		return fault + " is no longer tracked" + after + ": another incident covers some of these links"
	}
	return fault + " is no longer seen" + after
}

func endOfOutage(view *membership.View, b incident.Brief, after string) string {
	lost, who, is := b.Lost.Names, incident.Names(b.Lost), "are"
	if b.Lost.Size == 1 {
		is = "is"
	}
	switch {
	case allMembers(view, lost, isAlive):
		return fmt.Sprintf("%s %s back%s", who, is, after)
	case allMembers(view, lost, isRunning):
		return fmt.Sprintf("%s %s back%s, but probation is not over", who, is, after)
	case allMembers(view, lost, hasDeparted):
		return fmt.Sprintf("the outage of %s ended%s, by a leave or a removal", who, after)
	case allMembers(view, lost, func(m membership.Member) bool { return isRunning(m) || hasDeparted(m) }):
		return fmt.Sprintf("the outage of %s ended%s: some are back, and the others left or were removed", who, after)
	}
	return "no longer tracked" + after + ": " + b.Message
}

func isAlive(m membership.Member) bool     { return m.State == membership.Alive }
func hasDeparted(m membership.Member) bool { return m.State == membership.Left || m.State == 0 }

// allMembers is false if there are no names.
func allMembers(view *membership.View, names []string, is func(membership.Member) bool) bool {
	return len(names) > 0 && !slices.ContainsFunc(names, func(name string) bool {
		member, _ := view.Member(name)
		return !is(member)
	})
}
