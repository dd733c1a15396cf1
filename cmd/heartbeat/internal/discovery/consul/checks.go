package consul

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"heartbeat/cmd/heartbeat/internal/discovery/services"
	agentcheck "heartbeat/cmd/heartbeat/internal/discovery/services/check"
	"heartbeat/cmd/heartbeat/internal/discovery/services/health"
	"heartbeat/gossip/httpapi"
)

// defaultCheckID is the ID that Consul gives to check i of the n in a service's definition.
func defaultCheckID(instance string, i, n int) string {
	if n > 1 {
		return "service:" + instance + ":" + strconv.Itoa(i+1)
	}
	return "service:" + instance
}

// checkIDs also names the checks that came from a file, the main API or an earlier release.
func checkIDs(d *services.Definition) (ids []string) {
	instance := cmp.Or(d.ID, d.Name)
	for i, c := range d.Checks {
		if c.TTL > 0 {
			ids = append(ids, cmp.Or(c.Consul.ID, d.Tags[checkIDTag], "service:"+instance))
		} else {
			ids = append(ids, cmp.Or(c.Consul.ID, defaultCheckID(instance, i, len(d.Checks))))
		}
	}
	return ids
}

// putCheck adds a check, or replaces the one with its ID. It returns the one that it replaced.
func putCheck(d *services.Definition, c agentcheck.Check) (old agentcheck.Check) {
	if i := slices.Index(fixIDs(d), c.Consul.ID); i >= 0 {
		old, d.Checks[i] = d.Checks[i], c
	} else {
		d.Checks = append(d.Checks, c)
	}
	return old
}

// fixIDs stores the IDs that depend on the checks' positions, before those change.
func fixIDs(d *services.Definition) []string {
	ids := checkIDs(d)
	for i, id := range ids {
		d.Checks[i].Consul.ID = id
	}
	return ids
}

// summarize updates what an instance derives from its checks. removed is a check that it no longer has, or zero.
func summarize(d *services.Definition, removed agentcheck.Check) {
	if removed.Consul.RemoveAfter > 0 {
		d.RemoveAfter = 0
	}
	for _, c := range d.Checks {
		if after := c.Consul.RemoveAfter; after > 0 {
			d.RemoveAfter = min(after, cmp.Or(d.RemoveAfter, after))
		}
	}
	delete(d.Tags, checkIDTag)
	if len(d.Checks) == 0 {
		return
	}
	instance, i := cmp.Or(d.ID, d.Name), d.MainCheck()
	c := d.Checks[i]
	if id := c.Consul.ID; id != "service:"+instance && (c.TTL > 0 || id != defaultCheckID(instance, i, len(d.Checks))) {
		d.Tags[checkIDTag] = id
	}
}

// instancesWith returns the IDs of the instances that have a check with that ID.
func (a *API) instancesWith(id string) (owners []string) {
	for instance, d := range a.cfg.Own.Details() {
		if slices.Contains(checkIDs(&d.Definition), id) {
			owners = append(owners, instance)
		}
	}
	return owners
}

func (a *API) registerCheck(w http.ResponseWriter, r *http.Request) error {
	o, err := readBody(r)
	if err != nil {
		return err
	}
	instance, name := o.text("service_id"), o.peek("name")
	d := &definition{ID: instance, Tags: map[string]string{}}
	refuseMesh(o)
	d.readCheck(o, name)
	c, status := d.Checks[0], cmp.Or(d.ttlStatus, o.text("status"))
	a.cfg.Server.AuditSubject(w, withIgnored(fmt.Sprintf("%.128s of %.128s", c.origin.ID, instance), o.rest()))
	switch err = *o.err; {
	case err != nil:
	case name == "":
		err = errors.New("name is missing")
	case instance == "":
		err = errors.New("heartbeat has no checks outside a service; give it a ServiceID")
	case status != "" && !isStatus(status):
		err = errors.New("status: expected passing, warning or critical")
	case slices.ContainsFunc(a.instancesWith(c.origin.ID), func(owner string) bool { return owner != instance }):
		err = fmt.Errorf("another instance has the check ID %.128q; give each check its own", c.origin.ID)
	default:
		err = httpapi.TakeTime(w)
	}
	var defined []agentcheck.Check
	if err == nil {
		defined, err = a.defineChecks(r.Context(), d)
	}
	if err != nil {
		return failure(http.StatusBadRequest, "invalid check: %v", err)
	}
	defined[0].Consul.Separate = true
	err = a.cfg.Own.Amend(r.Context(), instance, status == passing || status == warning, func(d *services.Definition) error {
		summarize(d, putCheck(d, defined[0]))
		return nil
	})
	if errors.Is(err, services.ErrNoInstance) {
		return failure(http.StatusNotFound, "ServiceID %.128q does not exist", instance)
	}
	if err != nil || d.ttlStatus == "" {
		return err
	}
	return a.setStatus(r.Context(), instance, d.ttlStatus, "")
}

func (a *API) deregisterCheck(_ http.ResponseWriter, r *http.Request) error {
	id := r.PathValue("id")
	owners := a.instancesWith(id)
	if len(owners) > 1 {
		return failure(http.StatusConflict, "several instances have the check ID %.200q; give each check its own", id)
	}
	err := a.cfg.Own.Amend(r.Context(), strings.Join(owners, ""), false, func(d *services.Definition) error {
		i := slices.Index(fixIDs(d), id)
		if i < 0 {
			return services.ErrNoInstance
		}
		removed := d.Checks[i]
		d.Checks = slices.Delete(d.Checks, i, i+1)
		summarize(d, removed)
		return nil
	})
	if errors.Is(err, services.ErrNoInstance) {
		return failure(http.StatusNotFound, "Unknown check ID %.200q", id)
	}
	return err
}

// agentChecks lists each check on its own. Other nodes learn only their combined result.
func (a *API) agentChecks(w http.ResponseWriter, _ *http.Request) error {
	statuses := map[health.Grade]string{health.Passing: passing, health.Warning: warning, health.Failing: critical}
	byID, self := map[string]healthCheck{}, a.cfg.Node.Self().Name
	for instance, d := range a.cfg.Own.Details() {
		c := healthCheck{Node: self, ServiceID: instance, ServiceName: d.Name}
		c.ServiceTags, _ = splitTags(d.Tags)
		for i, id := range checkIDs(&d.Definition) {
			c.CheckID, c.Name, c.Type = id, cmp.Or(d.Checks[i].Consul.Name, defaultCheckName(d.Name)), d.Checks[i].Type()
			c.Status, c.Output = statuses[d.Results[i].Grade], d.Results[i].Reason
			byID[id] = c
		}
		if d.Drain != nil {
			c.Output = ""
			c.maintenance(d.Drain.Reason)
			byID[c.CheckID] = c
		}
	}
	httpapi.WriteJSON(w, byID)
	return nil
}

// removeAfter applies Consul's lower bound.
func removeAfter(given time.Duration) time.Duration {
	if given == 0 {
		return 0
	}
	return max(given, minRemoveAfter)
}
