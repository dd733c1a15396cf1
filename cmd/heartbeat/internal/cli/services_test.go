package cli

import (
	"strings"
	"testing"
	"time"

	"heartbeat/gossip/httpapi"
)

// sampleInstances has an instance in each state.
func sampleInstances() httpapi.ServiceAnswer {
	instance := func(node, addr, state, reason string, since time.Duration) httpapi.ServiceInstance {
		return httpapi.ServiceInstance{Node: node, Addr: addr, State: state, Reason: reason, Since: at.Add(-since), Weight: 100, Tags: map[string]string{},
			Serving: state == "passing" || state == "warning" || state == "unwatched"}
	}
	draining := instance("n2", "10.0.0.2:8080", "draining", "deploy of 2.5", time.Minute)
	draining.Until = moments(at.Add(9 * time.Minute))
	return httpapi.ServiceAnswer{Node: "n1", Condition: "connected", At: at, EventID: "0badcafe-9", Name: "web", Instances: []httpapi.ServiceInstance{
		instance("n1", "10.0.0.1:8080", "passing", "", 2*time.Hour), draining,
		instance("n3", "10.0.0.3:8080", "warning", "the disk is 91% full", 3*time.Minute), instance("n4", "10.0.0.4:8080", "failing", "HTTP 503", 12*time.Second),
		instance("n5", "10.0.0.5:8080", "lost", "its node failed", 3*time.Second), instance("n6", "10.0.0.6:8080", "unwatched", "its agent has stopped, but it accepts connections", time.Second),
	}}
}

func sampleServices() httpapi.ServicesAnswer {
	web := sampleInstances()
	broken := web.Instances[3]
	broken.FailOpen = true
	return httpapi.ServicesAnswer{ServicesView: web.ServicesView, Services: []httpapi.ServiceSummary{
		{Name: "backup", Total: 1, On: []string{}, NotServing: []httpapi.ServiceInstance{{Node: "n3", State: "failing", Since: at.Add(-time.Hour), Tags: map[string]string{}, Reason: "no beat for 26h, expected every 25h"}}},
		{Name: "db", Total: 2, Serving: 2, On: []string{"n1", "n2"}, NotServing: []httpapi.ServiceInstance{}},
		{Name: "search", Total: 2, Serving: 2, FailOpen: true, On: []string{"n1", "n2"}, NotServing: []httpapi.ServiceInstance{}},
		{Name: "web", Total: 9, Serving: 6, Warning: 1, On: []string{"n1", "n3", "n6", "rack-7-machine-12", "n7", "n8"}, NotServing: []httpapi.ServiceInstance{web.Instances[1], broken, web.Instances[4]}},
	}}
}

func TestServicesVerb(t *testing.T) {
	web, broken, cutOff := sampleInstances(), sampleInstances(), sampleInstances()
	broken.Instances = broken.Instances[3:5]
	broken.Instances[0].Serving, broken.Instances[0].FailOpen = true, true
	cutOff.Condition, cutOff.FrozenSince = "isolated", moments(at.Add(-time.Minute))
	for _, tt := range []struct {
		golden, line string
		answer       any
		code         int
		complaint    string
	}{
		{"services-web.txt", "services web", web, 0, ""},
		{"services-web-names.txt", "services web -o names", web, 0, ""},
		{"services-broken.txt", "services web", broken, 1, "web has no healthy instance, so unhealthy ones get traffic"},
		{"services-cutoff.txt", "services web", cutOff, 0, "lost contact with most members 60s ago"},
		{"", "services weeb", nil, 5, `did you mean "web"?`},
		{"", "services --serving", nil, 2, "need a service name"},
		{"", "services web --tag =x", web, 2, "KEY=PATTERN"},
	} {
		t.Run(tt.line+tt.golden, func(t *testing.T) {
			agent := sampleAgent()
			agent["GET /v1/services/weeb"] = httpapi.Problem{Type: httpapi.ProblemNoSuchService, Title: "no such service", Status: 404}
			if tt.answer != nil {
				agent["GET /v1/services/web"] = tt.answer
			}
			r := heartbeat(t, "--address "+agent.start(t)+" "+tt.line)
			if r.code != tt.code || (r.stderr != "") != (tt.complaint != "") || !strings.Contains(r.stderr, tt.complaint) {
				t.Errorf("exit code %d, stderr %q, want %d, %q", r.code, r.stderr, tt.code, tt.complaint)
			}
			if tt.golden != "" {
				golden(t, "render/"+tt.golden, r.stdout)
			}
		})
	}
	old := sampleAgent()
	delete(old, "GET /v1/services")
	if r := heartbeat(t, "services --address "+old.start(t)); r.code != 1 || !strings.Contains(r.stderr, "version does not support the request") {
		t.Errorf("an old agent: exit code %d, %s", r.code, r.stderr)
	}
}
