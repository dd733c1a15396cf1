package tasks

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"heartbeat/gossip/internal/base/task"
	"heartbeat/gossip/internal/component"
)

var _ = component.DeclareProblems(map[string]component.ProblemType{
	"lead_failing": {Severity: component.Critical, Subject: "lead", Derived: true,
		Message: "lead $lead is not served: $reason", Command: "heartbeat leads"},
	"service_unknown": {Severity: component.Critical, Subject: "service", Derived: true,
		Message: "template $task on $members gets no instances: $reason", Command: "heartbeat services"},
	"task_conflict": {Severity: component.Warning, Subject: "subject", Derived: true,
		Message: "hosts declare $subject differently: $reason; correct the task files and reload them",
		Command: "heartbeat tasks", RunOn: "$member"},
})

// problems reports each cause once, however many hosts it affects. Package election reports on leads without a leader
// and on jobs, because only the voters know about those.
func problems(all []task.Declared) (found []component.Problem) {
	for _, d := range all {
		found = append(found, failures(d)...)
		if d.Task().IsLead() {
			found = append(found, leadConflict(d)...)
		}
	}
	return append(found, sharedAddresses(all)...)
}

func failures(d task.Declared) (found []component.Problem) {
	t := d.Task()
	add := func(code string, g task.Group, args map[string]string) {
		args["member"], args["members"], args["task"] = g.Nodes[0], task.SomeOf(g.Nodes), t.Name
		found = append(found, component.Problem{Code: code, Args: args})
	}
	switch {
	case t.Kind == task.Job:
		if d.Any(func(h task.Host) bool { return h.Missed != 0 }) && d.Stranded() {
			return nil // job_overdue has the reasons
		}
	case t.IsLead() && d.Failing():
		failing := d.GroupBy(func(h task.Host) string { return h.Failure })
		add("lead_failing", failing[0], map[string]string{"lead": t.Name, "reason": d.Reasons()})
		return found
	case t.IsLead() && d.Stranded():
		return nil
	}
	for _, g := range d.GroupBy(func(h task.Host) string {
		if h.Failure == "" && h.Unknown == "" {
			return ""
		}
		return h.Unknown + "\n" + h.Reason()
	}) {
		switch service, reason, _ := strings.Cut(g.Text, "\n"); {
		case service != "" && t.Kind == task.Template:
			add("service_unknown", g, map[string]string{"service": service, "reason": reason})
		case t.Kind == task.Runner:
			add("task_failed", g, map[string]string{"reason": reason})
		default:
			add("task_failed", g, map[string]string{"reason": t.Kind + " " + t.Name + ": " + reason})
		}
	}
	return found
}

// leadConflict compares the hosts of a job by their run times. It falls back to the declarations' text if a host has
// none for the same year.
func leadConflict(d task.Declared) []component.Problem {
	running := slices.DeleteFunc(slices.Clone(d.Hosts), func(h task.Host) bool { return h.Stopped })
	var timed task.Declared
	for _, h := range running {
		if h.RunTimes != "" && (timed.Hosts == nil || year(h) == year(timed.Hosts[0])) {
			timed.Hosts = append(timed.Hosts, h)
		}
	}
	if found := conflict(d.Task().Name, timed, byRunTimes()); found != nil || len(timed.Hosts) == len(running) {
		return found
	}
	return conflict(d.Task().Name, d, definition)
}

func year(h task.Host) string {
	year, _, _ := strings.Cut(h.RunTimes, ":")
	return year
}

// byRunTimes returns a function that gives two hosts the same text exactly if they have the same run times.
func byRunTimes() func(task.Host) string {
	texts, taken := map[string]string{}, map[string]bool{}
	return func(h task.Host) string {
		if texts[h.RunTimes] == "" {
			text := definition(h)
			if h.HostZone != "" {
				text += " in the host's time zone " + h.HostZone + " (the key timezone is not set)"
			}
			if taken[text] {
				text += ", by the time zone rules of " + h.Node
			}
			texts[h.RunTimes], taken[text] = text, true
		}
		return texts[h.RunTimes]
	}
}

// definition is what all hosts of a lead must agree on.
func definition(h task.Host) string {
	switch {
	case h.Stopped:
		return ""
	case h.Kind == task.Job:
		return "it is a job with the schedule " + h.Schedule
	case len(h.Addresses) > 0:
		return "it is the virtual IP " + strings.Join(h.Addresses, " and ")
	}
	return "it is a leader-only command"
}

func conflict(subject string, d task.Declared, text func(task.Host) string) []component.Problem {
	groups := d.GroupBy(text)
	if len(groups) < 2 {
		return nil
	}
	fewest := slices.MinFunc(groups, func(a, b task.Group) int { return len(a.Nodes) - len(b.Nodes) })
	return []component.Problem{{Code: "task_conflict", Args: map[string]string{
		"subject": subject, "reason": task.Describe(groups), "member": fewest.Nodes[0],
	}}}
}

// sharedAddresses finds virtual IPs with several leads, whose leaders would all answer for the address.
func sharedAddresses(all []task.Declared) (found []component.Problem) {
	users := map[string][]task.Host{}
	for _, d := range all {
		for _, h := range d.Hosts {
			for _, text := range h.Addresses {
				if ip, err := netip.ParseAddr(text); err == nil && !h.Stopped && !ip.IsLinkLocalUnicast() {
					users[text] = append(users[text], h)
				}
			}
		}
	}
	for _, address := range slices.Sorted(maps.Keys(users)) {
		found = append(found, conflict(address, task.Declared{Hosts: users[address]},
			func(h task.Host) string { return "it belongs to the lead " + h.Name })...)
	}
	return found
}
