//go:build unix

package leadrun

import (
	"strings"
	"time"

	"heartbeat/cmd/heartbeat/internal/runners/virtualip"
	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
)

// How often the requirements are polled.
const (
	pollService = time.Second
	pollCarrier = 100 * time.Millisecond
)

// loadServices is how long an agent gets to load a service and to run its first checks.
const loadServices = 15 * time.Second

// watchRequirements returns the requirements as they are now, and tells the course about their changes.
func (r *run) watchRequirements() (all []Requirement) {
	if r.Service != "" {
		all = append(all, r.watch("service "+r.Service, pollService, r.serviceProbe()))
	}
	for _, name := range r.Interfaces {
		all = append(all, r.watch("interface "+name, pollCarrier, func() (string, bool) {
			if up, err := virtualip.Carrier(name); err != nil {
				return "does not exist", true
			} else if !up {
				return "has no carrier", true
			}
			return "", true
		}))
	}
	return all
}

// watch polls one requirement. A probe that does not know can only reword a problem.
func (r *run) watch(name string, every time.Duration, probe func() (problem string, known bool)) Requirement {
	requirement := func(problem string) Requirement {
		q := Requirement{Name: name, Problem: problem, Planned: problem == "is "+gossip.ServiceDraining.String()}
		if strings.HasPrefix(problem, notDefined) || problem == definedElsewhere {
			q.Unknown = r.Service
		}
		return q
	}
	first, _ := probe()
	go func() {
		loop := r.loops.Loop(name)
		loop.Renew(loopLimit)
		tick := time.NewTicker(every)
		defer tick.Stop()
		for last := first; r.calls.Err() == nil; <-tick.C {
			if problem, known := probe(); problem != last && (known || last != "" && problem != "") {
				last = problem
				_ = r.later(r.calls, func(now time.Duration) { r.course.Require(now, requirement(problem)) })
			}
			loop.Renew(loopLimit)
		}
	}()
	return requirement(first)
}

// serviceProbe returns a probe of the service. Its health expires when the agent responds without confirming it, so a
// leader outlasts a restart of the agent, but not the removal of its service.
func (r *run) serviceProbe() func() (problem string, known bool) {
	var undecided time.Duration
	return func() (string, bool) {
		answer, err := r.Agent.ServesHere(r.calls, r.Service)
		if err != nil {
			undecided = 0
			return "cannot be checked: " + err.Error(), false
		}
		if undecided += pollService; answer.State != StateUnknown && answer.State != gossip.ServiceStarting.String() {
			undecided = 0
		}
		problem, known := r.serviceProblem(answer)
		return problem, known || undecided > loadServices
	}
}

func (r *run) serviceProblem(answer *httpapi.ServiceCheckAnswer) (problem string, known bool) {
	switch {
	case answer.Serving:
		return "", true
	case answer.State == StateUnknown:
		info, err := r.Agent.Info(r.calls)
		return NotDefined(r.calls, r.Agent, r.Service), err == nil && milliseconds(info.UptimeMS) > loadServices
	case r.FailOpen && answer.State == gossip.ServiceFailing.String():
		rival, err := r.healthyRival()
		if err != nil {
			return "is failing", false
		} else if rival == "" {
			return "", true
		}
		return "is failing here and healthy on " + rival, true
	}
	return "is " + answer.State, answer.State != gossip.ServiceStarting.String()
}
