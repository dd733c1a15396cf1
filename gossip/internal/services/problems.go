package services

import (
	"slices"
	"strconv"
	"time"

	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/services/service"
	"heartbeat/gossip/usertext/words"
)

var _ = component.DeclareProblems(map[string]component.ProblemType{
	"service_down": {Severity: component.Critical, Subject: "service", Derived: true,
		Message: "service $service has no healthy instance", Command: "heartbeat services $service"},
	"service_fail_open": {Severity: component.Critical, Subject: "service", Derived: true,
		Message: "service $service has no healthy instance and fails open: unhealthy instances get traffic",
		Command: "heartbeat services $service"},
	"service_degraded": {Severity: component.Warning, Subject: "service", Derived: true,
		Message: "service $service has $healthy of $total instances healthy, and needs $needed",
		Command: "heartbeat services $service"},
	"service_drained": {Severity: component.Advice, Subject: "service", Derived: true,
		Message: "the only instance of service $service is drained",
		Command: "heartbeat undrain $service", RunOn: "$member"},
	"check_failing": {Severity: component.Warning, Subject: "service", Derived: true,
		Message: "check $service is failing on $members: $reason", Command: "heartbeat services $service"},
	"task_failed": {Severity: component.Warning, Subject: "member", Derived: true, PerNode: true,
		Message: "a task is failing on $members: $reason", Command: "heartbeat tasks", RunOn: "$member"},
})

// taskService is the TTL check through which each host's task runner reports.
const taskService = "heartbeat-tasks"

func (k *Catalog) problems() (found []component.Problem) {
	seen := k.Now()
	for _, name := range seen.Names {
		own := problemsOf(name, seen.Of(name))
		if s := seen.shortages[name]; len(own) == 0 && name != taskService && s.lasting(time.Now()) {
			own = append(own, component.Problem{Code: "service_degraded", Args: map[string]string{
				"service": name, "healthy": strconv.Itoa(s.healthy), "total": strconv.Itoa(s.total), "needed": strconv.Itoa(s.needed),
			}})
		}
		found = append(found, own...)
	}
	return found
}

// problemsOf does not report an unhealthy instance that others stand in for: replicas behind a check for the primary
// fail by design. A check without a port is about its own host, so nothing stands in for it.
func problemsOf(name string, instances []service.Instance) (found []component.Problem) {
	problem := func(code string, args map[string]string) []component.Problem {
		args["service"] = name
		return append(found, component.Problem{Code: code, Args: args})
	}
	var failing []string
	var reason string
	for _, i := range instances {
		if i.State != service.Failing || i.Port != 0 {
			continue
		}
		if name == taskService {
			found = problem("task_failed", map[string]string{
				"member": i.Member.Name, "members": i.Member.Name, "reason": i.Reason(),
			})
		}
		failing, reason = append(failing, i.Member.Name), i.Reason()
	}
	healthy := slices.ContainsFunc(instances, func(i service.Instance) bool { return i.Serving && !i.FailOpen })
	switch {
	case name == taskService, healthy && len(failing) == 0:
		return found
	case healthy:
		return problem("check_failing", map[string]string{"members": words.List(slices.Compact(failing)), "reason": reason})
	case slices.ContainsFunc(instances, func(i service.Instance) bool { return i.FailOpen }):
		return problem("service_fail_open", map[string]string{})
	case len(instances) == 1 && instances[0].Body.State == service.Draining:
		return problem("service_drained", map[string]string{"member": instances[0].Member.Name})
	}
	return problem("service_down", map[string]string{})
}
