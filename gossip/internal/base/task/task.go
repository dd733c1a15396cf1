// Package task describes the work that hosts have declared: leads, virtual IPs, jobs, templates and hooks. Package
// tasks gossips these descriptions, and package election compares them with the voters' table.
package task

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"heartbeat/gossip/usertext/words"
)

// The kinds of tasks that the rules tell apart. The values are part of the API.
const (
	VirtualIP = "virtual IP"
	Leader    = "leader"
	Job       = "job"
	Template  = "template"
	Runner    = "runner" // stands for the host's task runner itself
)

// Task is one host's declaration and its state there. The keys are part of the protocol.
type Task struct {
	Name      string   `codec:"n"`
	Kind      string   `codec:"k"`
	Addresses []string `codec:"a,omitempty"`
	Schedule  string   `codec:"s,omitempty"`
	RunTimes  string   `codec:"r,omitempty"` // "YEAR:HASH" of the job's computed run times
	HostZone  string   `codec:"z,omitempty"` // the host's time zone, if the schedule names none
	OwnLimit  bool     `codec:"o,omitempty"` // the job's recorded limit decides when it is overdue, not its schedule

	Blocked string `codec:"b,omitempty"` // why it waits; normal in itself, like a drained service
	Failure string `codec:"f,omitempty"` // why its work fails
	Unknown string `codec:"u,omitempty"` // a service that it names and that does not exist
	Missed  int64  `codec:"m,omitempty"` // a scheduled time that the host has not seen a run for, in Unix seconds
	Stopped bool   `codec:"x,omitempty"` // nothing runs the task now
	New     bool   `codec:"w,omitempty"` // it has not had time to start
}

// IsLead reports whether the task's name is that of a lead.
func (t Task) IsLead() bool { return t.Kind == VirtualIP || t.Kind == Leader || t.Kind == Job }

// Reason says why the host cannot do the work; empty if it can.
func (t Task) Reason() string {
	return cmp.Or(t.Failure, t.Blocked)
}

// Host is a task on one host.
type Host struct {
	Node string
	Task
}

// Declared is a task across the cluster. It must not be changed.
type Declared struct {
	Hosts  []Host // sorted by name, never empty
	Leader string // according to gossip
}

// Task returns the first host's declaration, for the name and the kind.
func (d Declared) Task() Task { return d.Hosts[0].Task }

// Any reports whether a host matches.
func (d Declared) Any(match func(Host) bool) bool { return slices.ContainsFunc(d.Hosts, match) }

// Active reports whether a host has had time to run the task, and still tries to.
func (d Declared) Active() bool { return d.Any(func(h Host) bool { return !h.Stopped && !h.New }) }

// Stranded reports whether no host leads, and none can.
func (d Declared) Stranded() bool {
	return d.Leader == "" && !d.Any(func(h Host) bool { return h.Reason() == "" })
}

// Failing reports whether a lead is not served because of its command: it fails on the leader, or on all candidates.
func (d Declared) Failing() bool {
	return d.Any(func(h Host) bool { return h.Failure != "" && (h.Node == d.Leader || d.Stranded()) })
}

// Scheduled reports whether a job's schedule decides when it is overdue. The limit in its record may then be that of an
// earlier schedule.
func (d Declared) Scheduled() bool {
	return d.Any(func(h Host) bool { return h.Schedule != "" && !h.OwnLimit })
}

// Missed returns the latest scheduled time without a run, given when the last run started. It ignores times that have
// not clearly passed, which come from a host whose clock is ahead.
func (d Declared) Missed(lastStart, now time.Time) (missed time.Time) {
	const early, late = 2 * time.Second, 10 * time.Second
	for _, h := range d.Hosts {
		due := time.Unix(h.Missed, 0)
		if h.Missed != 0 && (!h.OwnLimit || lastStart.IsZero()) &&
			due.Sub(lastStart) > early && now.Sub(due) > late && due.After(missed) {
			missed = due
		}
	}
	return missed
}

// Group is the hosts that have the same text.
type Group struct {
	Text  string
	Nodes []string
}

// GroupBy groups the hosts by a text, in order of appearance. It omits those whose text is empty.
func (d Declared) GroupBy(text func(Host) string) (groups []Group) {
	index := map[string]int{}
	for _, h := range d.Hosts {
		if t := text(h); t != "" {
			if _, known := index[t]; !known {
				index[t], groups = len(groups), append(groups, Group{Text: t})
			}
			groups[index[t]].Nodes = append(groups[index[t]].Nodes, h.Node)
		}
	}
	return groups
}

// Reasons says why each host cannot do the work, as in "on n1 and n2, service web is failing".
func (d Declared) Reasons() string { return Describe(d.GroupBy(Host.Reason)) }

// Describe joins the first groups into one text.
func Describe(groups []Group) string {
	const shown = 4
	var parts []string
	for _, g := range groups[:min(len(groups), shown)] {
		parts = append(parts, "on "+SomeOf(g.Nodes)+", "+g.Text)
	}
	if len(groups) > shown {
		parts = append(parts, fmt.Sprintf("%d more", len(groups)-shown))
	}
	return strings.Join(parts, "; ")
}

// SomeOf lists up to five names, or four and a count.
func SomeOf(names []string) string {
	const shown = 4
	if len(names) > shown+1 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
	}
	return words.List(names)
}
