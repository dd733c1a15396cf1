package httpapi

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// fakeServices are those of an agent that knows web alone. They record what is asked
// of them with the node's.
type fakeServices struct{ node *fakeNode }

func (f fakeServices) Register(_ context.Context, s ServiceRegistration) error {
	f.node.called("register %s %d", s.Name, s.Port)
	return nil
}

func (f fakeServices) Remove(_ context.Context, name string) error {
	f.node.called("remove %s", name)
	if name == "db" {
		return ServiceFromFile(name)
	}
	return nil
}

func (f fakeServices) Beat(_ context.Context, name string, every time.Duration, tags map[string]string) error {
	if every == 0 {
		return BadRequest("nothing is known of how often it beats", "")
	}
	f.node.called("beat %s %v %v", name, every, tags)
	return nil
}

func (f fakeServices) Drain(_ context.Context, name string, d Drain) (DrainAnswer, error) {
	f.node.called("drain %q %v %v %s", name, d.For, d.Wait, d.Message)
	if name == "nowhere" {
		return DrainAnswer{}, NoSuchService(name)
	}
	return DrainAnswer{Services: []string{"web"}}, nil
}

func (f fakeServices) Undrain(_ context.Context, name string) ([]string, error) {
	f.node.called("undrain %q", name)
	return nil, nil
}

func TestOwnServices(t *testing.T) {
	h := start127(t, nil)
	ctx := t.Context()
	if err := h.client.RegisterService(ctx, ServiceRegistration{Name: "web", Port: 80}); err != nil {
		t.Error(err)
	}
	if err := h.client.Beat(ctx, "backup/1", 25*time.Hour, map[string]string{"a": "b"}); err != nil {
		t.Error(err)
	}
	answer, err := h.client.Drain(ctx, "", Drain{For: 10 * time.Minute, Wait: true, Message: "deploy"})
	if diff := cmp.Diff(&DrainAnswer{Services: []string{"web"}, Silent: []string{}}, answer); diff != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
	if names, err := h.client.Undrain(ctx, "web"); names == nil || len(names) > 0 || err != nil {
		t.Errorf("%v, %v", names, err)
	}
	want := []string{"register web 80", "beat backup/1 25h0m0s map[a:b]", `drain "" 10m0s true deploy`, `undrain "web"`}
	if diff := cmp.Diff(want, h.node.changes()); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	var e *APIError
	if _, err := h.client.Drain(ctx, "nowhere", Drain{}); !errors.As(err, &e) || e.Status != http.StatusNotFound || e.Type != ProblemNoSuchService {
		t.Errorf("%v", err)
	}
	if err := h.client.RemoveService(ctx, "db"); !errors.As(err, &e) || e.Status != http.StatusConflict || e.Type != ProblemServiceFile {
		t.Errorf("%v", err)
	}
}

func TestOwnServicesRefuse(t *testing.T) {
	h := start127(t, nil)
	for _, c := range []struct{ path, body, detail string }{
		{"", `{"port": 80}`, "the service's name is missing"},
		{"", `{"name": "web", "checks": [{"run": ["true"]}]}`, "an unknown field"}, // an API that runs commands is a remote shell
		{"/web/drain", `{"for": "10"}`, "write 10s for seconds"},
		{"/web/drain", `{"for": "-10s"}`, "out of range: 1s to 9600h0m0s"},
		{"/web/beat", `{"every": 25}`, "field every has the wrong type"},
	} {
		if status, _, body := h.do(t, "POST", "/v1/services"+c.path, c.body); status != http.StatusBadRequest || !strings.Contains(body, c.detail) {
			t.Errorf("%s %s: %d %s", c.path, c.body, status, body)
		}
	}
	if got := h.node.changes(); len(got) != 0 {
		t.Errorf("refused requests changed something: %v", got)
	}
	bare := start127(t, func(cfg *ServerConfig, _ *Server) { cfg.OwnServices = nil })
	if status, _, body := bare.do(t, "POST", "/v1/drain", "{}"); status != http.StatusServiceUnavailable {
		t.Errorf("without services: %d %s", status, body)
	}
}
