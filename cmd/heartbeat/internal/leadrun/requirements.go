//go:build unix

package leadrun

import (
	"strings"
	"time"

	"heartbeat/cmd/heartbeat/internal/virtualip"
	"heartbeat/gossip"
)

// How often the requirements are polled.
const (
	pollService = time.Second
	pollCarrier = 100 * time.Millisecond
)

// watchRequirements returns the requirements as they are now, and tells the course about their changes.
func (r *run) watchRequirements() (all []Requirement) {
	if r.Service != "" {
		all = append(all, r.watch("service "+r.Service, pollService, r.serviceProblem))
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
		tick := time.NewTicker(every)
		defer tick.Stop()
		for last := first; r.calls.Err() == nil; <-tick.C {
			if problem, known := probe(); problem != last && (known || last != "" && problem != "") {
				last = problem
				_ = r.later(r.calls, func(now time.Duration) { r.course.Require(now, requirement(problem)) })
			}
		}
	}()
	return requirement(first)
}

// serviceProblem asks how the service is doing. An agent that has just been started, or does not answer, does not know.
func (r *run) serviceProblem() (problem string, known bool) {
	answer, err := r.Agent.ServesHere(r.calls, r.Service)
	switch {
	case err != nil:
		return "cannot be checked: " + err.Error(), false
	case answer.Serving:
		return "", true
	case answer.State == StateUnknown:
		return NotDefined(r.calls, r.Agent, r.Service), false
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
