package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip"
)

// serve127 is the API of a real node that has these services, with a token.
func serve127(t *testing.T, services ...gossip.Service) (*harness, *gossip.Node) {
	t.Helper()
	node := startNode(t, "n1")
	for _, s := range services {
		if err := node.PostService(s); err != nil {
			t.Fatal(err)
		}
	}
	const token = "0123456789abcdef"
	s, err := New(ServerConfig{Node: node, Token: token, Ready: func() (bool, string) { return true, "" }})
	if err != nil {
		t.Fatal(err)
	}
	ln, err := Listen(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	h := &harness{server: s}
	h.serve(t, ln)
	if h.client, err = NewClient(ClientConfig{Address: h.addr, Token: token}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(h.client.Close)
	return h, node
}

func TestServices(t *testing.T) {
	since := time.Now().Add(-time.Minute).Truncate(time.Second)
	h, node := serve127(t,
		gossip.Service{Name: "web", Port: 8080, Weight: 100, State: gossip.ServicePassing, Tags: map[string]string{"version": "2.4"}, Since: since},
		gossip.Service{Name: "db", Port: 5432, State: gossip.ServiceFailing, Reason: "tcp: connection refused"},
		gossip.Service{Name: "backup", State: gossip.ServicePassing})
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	all, err := h.client.Services(ctx)
	if err != nil {
		t.Fatal(err)
	}
	var told []string
	for _, s := range all.Services {
		told = append(told, fmt.Sprint(s.Name, " ", s.Serving, "/", s.Total, " ", s.On))
	}
	if got := strings.Join(told, ", "); got != "backup 1/1 [n1], db 0/1 [], web 1/1 [n1]" || all.FrozenSince != nil || all.Node != "n1" {
		t.Errorf("%s; %+v", got, all)
	}
	if i := all.Services[1].NotServing[0]; i.State != "failing" || i.Reason != "tcp: connection refused" || !strings.HasSuffix(i.Addr, ":5432") {
		t.Errorf("db is %+v", i)
	}

	for query, want := range map[string]int{"": 1, "?serving=true": 1, "?tag=version=2.*": 1, "?tag=version=3": 0, "?for=user-1": 1} {
		if status, _, body := h.do(t, "GET", "/v1/services/web"+query, "", "Authorization: Bearer 0123456789abcdef"); status != 200 || strings.Count(body, `"weight":100`) != want {
			t.Errorf("%s: %d %s, want %d instances", query, status, body, want)
		}
	}
	web, err := h.client.Service(ctx, "web", ServiceOptions{Serving: true, Tags: map[string]string{"version": "*"}, For: "user-1"})
	if err != nil || len(web.Instances) != 1 || !web.Instances[0].Since.Equal(since) {
		t.Errorf("%+v, %v", web, err)
	}
	if _, err := h.client.Service(ctx, "wbe", ServiceOptions{}); !errors.Is(err, ErrNoSuchService) {
		t.Errorf("an unknown service: %v", err)
	}
	for _, query := range []string{"?serving=perhaps", "?serve=true", "?for=" + strings.Repeat("x", 300)} {
		if status, _, _ := h.do(t, "GET", "/v1/services/web"+query, "", "Authorization: Bearer 0123456789abcdef"); status != 400 {
			t.Errorf("%s: %d", query[:10], status)
		}
	}

	// Balancers have no token, and get no more than they need.
	for name, want := range map[string]int{"web": 200, "db": 503, "nothing": 503} {
		if status, _, body := h.do(t, "GET", "/check/"+name, ""); status != want || strings.Contains(body, "refused") {
			t.Errorf("check %s: %d %s, want %d", name, status, body, want)
		}
	}
	if status, _, _ := h.do(t, "GET", "/v1/services", ""); status != http.StatusUnauthorized {
		t.Errorf("without a token the list is answered with %d", status)
	}

	// One stream for members and services, which goes on from the list.
	if err := node.PostService(gossip.Service{Name: "db", Port: 5432, State: gossip.ServicePassing}); err != nil {
		t.Fatal(err)
	}
	enough := errors.New("enough")
	err = h.client.Events(ctx, EventOptions{Since: all.EventID}, func(ev Event) error {
		if s := ev.Service; s == nil || s.Name != "db" || s.Before != "failing" || s.State != "passing" || s.Served || !s.Serving || ev.Reason != "db on n1 is passing, and gets traffic" || ev.Member != nil {
			return fmt.Errorf("%+v %+v", ev, s)
		}
		return enough
	})
	if !errors.Is(err, enough) {
		t.Errorf("the events: %v", err)
	}
	_, _, metrics := h.do(t, "GET", "/metrics", "", "Authorization: Bearer 0123456789abcdef")
	for _, want := range []string{
		`heartbeat_service_instances{service="db",state="passing"} 1`, `heartbeat_service_instances{service="db",state="failing"} 0`,
		`heartbeat_service_changes_total{service="db"} 2`, `heartbeat_service_changes_total{service="web"} 1`,
	} {
		if !strings.Contains(metrics, want+"\n") {
			t.Errorf("the metrics lack %s", want)
		}
	}
}

func TestSeveralInstancesOnANode(t *testing.T) {
	h, _ := serve127(t,
		gossip.Service{Name: "dns", ID: "a", Host: "ns.test", Port: 53, Protocol: "udp", State: gossip.ServiceWarning},
		gossip.Service{Name: "dns", ID: "b", Host: "ns.test", Port: 54, Weight: 7, State: gossip.ServicePassing},
		gossip.Service{Name: "dns", ID: "c", Host: "ns.test", Port: 55, ZeroWeight: true, State: gossip.ServicePassing})
	dns, err := h.client.Service(t.Context(), "dns", ServiceOptions{})
	if err != nil {
		t.Fatal(err)
	}
	got := ""
	for _, i := range dns.Instances {
		got += fmt.Sprintf("%s %s/%s %d %v; ", i.ID, i.Addr, i.Protocol, i.Weight, i.Serving)
	}
	if want := "a ns.test:53/udp 1 true; b ns.test:54/ 7 true; c ns.test:55/ 0 false; "; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	all, err := h.client.Services(t.Context())
	if err != nil || all.Services[0].Serving != 2 || all.Services[0].Warning != 1 || len(all.Services[0].On) != 1 {
		t.Errorf("%+v, %v", all, err)
	}
	for name, want := range map[string]int{"dns": 200, "b": 200, "c": 503} {
		if status, _, body := h.do(t, "GET", "/check/"+name, ""); status != want {
			t.Errorf("check %s: %d %s, want %d", name, status, body, want)
		}
	}
}
