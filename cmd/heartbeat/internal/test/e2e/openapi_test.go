//go:build unix && system

package e2e

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"
	"github.com/getkin/kin-openapi/routers/legacy"

	"heartbeat/simulator/testtier"
)

// TestResponsesMatchOpenAPI calls every operation of the published document on real agents, and validates requests,
// responses and streamed events. Lists are read both empty and filled, because an empty one is easily sent as null.
func TestResponsesMatchOpenAPI(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	keyring := filepath.Join(t.TempDir(), "keyring.json")
	if _, problem, status := heartbeat(t, nil, "keygen", "--keyring", keyring); status != 0 {
		t.Fatal(problem)
	}
	agents := startCluster(t, 3, "ENCRYPTION_KEYRING="+keyring, "SERVICES_DIR="+t.TempDir())
	n1, n2, api := agents[0], agents[1], newOpenAPIChecker(t)
	get := func(paths ...string) {
		for _, path := range paths {
			api.call(n1, "GET "+path, "", 200)
		}
	}
	post := func(path, body string) { api.call(n1, "POST "+path, body, 200) }
	lists := []string{"/v1/members", "/v1/members?state=failed", "/v1/members/n1", "/v1/info", "/v1/journal",
		"/v1/history", "/v1/why/n3", "/v1/partitions", "/v1/majority?confirm=true", "/v1/tags", "/v1/keys", "/v1/services", "/v1/announcements",
		"/v1/status", "/v1/leads", "/v1/sessions", "/healthz", "/readyz", "/metrics", "/v1/links", "/v1/measurements"}
	get(lists...)
	get("/v1/checks", "/v1/detector", "/v1/debug/log", "/v1/debug/goroutine", "/v1/debug/heap")
	post("/v1/links/probe", "{}")
	api.call(n1, "GET /v1/members/nobody", "", 404)
	api.call(n1, "GET /check/web", "", 503)
	api.call(n1, "GET /lead/db", "", 503)
	events := api.stream(n1, "GET /v1/events?backlog=100&include=all", "")
	sessions := api.stream(n1, "GET /v1/sessions/events", "")
	logs := api.stream(n1, "GET /v1/logs", "")
	api.stream(n1, "GET /v1/events?vitals=1s", "")("vitals")

	post("/v1/leads/voters", `{"names": ["n1"], "new": true, "lease": "3s"}`)
	leader := api.stream(n1, "POST /v1/leads/db/hold", `{}`)
	post("/v1/join", fmt.Sprintf(`{"seeds": [%q]}`, api.call(n2, "GET /v1/info", "", 200)["advertise"]))
	invitation := api.call(n2, "POST /v1/invitations", `{"uses": 2, "for_ms": 60000}`, 200)
	post("/v1/invitations/redeem", fmt.Sprintf(`{"seeds": [%q], "code": %q}`, invitation["address"], invitation["code"]))
	post("/v1/reload", `{}`)
	post("/v1/keys", `{"action": "install", "key": "EBESExQVFhcYGRobHB0eHw=="}`)
	get("/v1/keys/cluster")
	post("/v1/keys/rotate", `{}`)
	api.call(n1, "PATCH /v1/tags", `{"set": {"role": "web"}}`, 200)
	post("/v1/announcements", `{"key": "deploy", "text": "v2"}`)
	post("/v1/services", `{"name": "web", "port": 8080}`)
	post("/v1/services/backup/beat", `{"every": "1h"}`)
	post("/v1/services/backup/drain", `{"for": "1h", "message": "maintenance"}`)
	post("/v1/sessions", `{"id": "a", "ttl_ms": 3600000, "note": "room 7"}`)
	post("/v1/sessions/beat", `{"ids": ["a"]}`)
	sessions("opened")
	post("/v1/sessions/open", `{"sessions": [{"id": "b", "ttl_ms": 1000}, {"id": "c", "ttl_ms": 3600000}]}`)
	post("/v1/sessions/close", `{"ids": ["c", "d"]}`)
	post("/v1/sessions/releases/claim", `{"wait_ms": 10000}`)
	post("/v1/sessions/releases/ack", `{"done": [{"id": "c", "epoch": 1}]}`)
	get("/v1/sessions/releases?limit=10")
	post("/v1/sessions/releases/retry", `{"all": true}`)
	post("/v1/sessions/releases/discard", `{"ids": ["b"]}`)
	agents[2].signal(os.Kill)
	events("failed")
	logs("log")
	eventually(t, func() error {
		list, err := n1.client.Services(t.Context())
		if err == nil && (list.Incomplete || len(list.Services) != 2) {
			err = fmt.Errorf("services: %+v", list)
		}
		return err
	})
	held := leader("held")
	post("/v1/leads/db/beat", `{}`)
	post("/v1/leads/db/fenced", fmt.Sprintf(`{"number": %q}`, held["number"]))
	token := fmt.Sprintf(`{"term": %.0f`, held["term"])
	for _, step := range []string{"start", "confirm", "finish"} {
		post("/v1/leads/db/run/"+step, token+"}")
	}
	post("/v1/leads/db/eligible", token+`, "nodes": ["n1", "n2"]}`)
	post("/v1/leads/other/override", `{"nodes": ["n1"]}`)
	post("/v1/leads/other/forget", `{}`)
	post("/v1/tasks", `{"source": "test", "tasks": [{"name": "list", "kind": "template", "blocked": "it waits"}]}`)
	get("/lead/db")
	get(lists...)
	get("/v1/services/web", "/check/web", "/v1/sessions/a/owner", "/v1/discovery/prometheus?port=9100")

	// A move needs a leader that cooperates, as `lead run` does.
	api.stream(n2, "POST /v1/leads/db/hold", `{}`)("waiting")
	eventually(t, func() error {
		list, err := n1.client.Leads(t.Context())
		if err == nil && (len(list.Leads) != 1 || len(list.Leads[0].Waiting) == 0) {
			err = fmt.Errorf("n2 is not waiting: %+v", list)
		}
		return err
	})
	moved := api.start(n1, "POST /v1/leads/db/move", `{"to": "n2"}`, 200)
	post("/v1/leads/db/release", fmt.Sprintf(`{"number": %q, "to": "n2"}`, leader("asked")["number"]))
	api.validate(moved())

	for _, path := range []string{"services/backup/undrain", "drain", "undrain", "services/web/remove", "sessions/a/close"} {
		post("/v1/"+path, `{}`)
	}
	post("/v1/force-leave", `{"name": "n3"}`)
	events("left")
	post("/v1/leave", `{}`)
	for _, name := range api.uncalled {
		t.Errorf("add a successful call of %s to this test", name)
	}
}

type openAPIChecker struct {
	t        *testing.T
	router   routers.Router
	uncalled map[*openapi3.Operation]string
}

func newOpenAPIChecker(t *testing.T) *openAPIChecker {
	c := &openAPIChecker{t: t, uncalled: map[*openapi3.Operation]string{}}
	doc, err := openapi3.NewLoader().LoadFromFile(filepath.Join(repository(t), "docs/reference/openapi.yaml"))
	c.must("load", err)
	// Clients must accept new fields, but this release must not send one that its document lacks.
	for _, s := range doc.Components.Schemas {
		if s.Value.AdditionalProperties.Has == nil {
			s.Value.WithoutAdditionalProperties()
		}
	}
	for path, item := range doc.Paths.Map() {
		for method, op := range item.Operations() {
			c.uncalled[op] = method + " " + path
		}
	}
	doc.Servers = nil // the agents listen on Unix sockets
	c.router, err = legacy.NewRouter(doc)
	c.must("routes", err)
	return c
}

func (c *openAPIChecker) must(what string, err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatalf("%s: %v", what, err)
	}
}

type apiExchange = openapi3filter.ResponseValidationInput

// start validates and sends a request such as "GET /v1/info". The function that it returns waits for the response.
func (c *openAPIChecker) start(a *agent, request, body string, status int) func() *apiExchange {
	method, path, _ := strings.Cut(request, " ")
	req, err := http.NewRequestWithContext(c.t.Context(), method, "http://localhost"+path, strings.NewReader(body))
	c.must(request, err)
	req.Header.Set("Content-Type", "application/json")
	in := &openapi3filter.RequestValidationInput{Request: req}
	in.Route, in.PathParams, err = c.router.FindRoute(req)
	c.must(request, err)
	in.Options = &openapi3filter.Options{AuthenticationFunc: openapi3filter.NoopAuthenticationFunc}
	c.must(request, openapi3filter.ValidateRequest(c.t.Context(), in))

	client := http.Client{Timeout: 3 * time.Minute, Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", strings.TrimPrefix(a.api, "unix:"))
		},
	}}
	var resp *http.Response
	done := make(chan error, 1)
	go func() { resp, err = client.Do(req); done <- err }()
	return func() *apiExchange {
		c.must(request, <-done)
		c.t.Cleanup(func() { _ = resp.Body.Close() })
		if resp.StatusCode != status {
			text, _ := io.ReadAll(resp.Body)
			c.t.Fatalf("%s: status %d, want %d: %s", request, resp.StatusCode, status, text)
		}
		if status == http.StatusOK {
			delete(c.uncalled, in.Route.Operation)
		}
		return &apiExchange{RequestValidationInput: in, Status: status, Header: resp.Header, Body: resp.Body}
	}
}

// validate returns the response's fields, or nil if it is not a JSON object.
func (c *openAPIChecker) validate(x *apiExchange) (fields map[string]any) {
	c.must(x.RequestValidationInput.Request.URL.Path, openapi3filter.ValidateResponse(c.t.Context(), x))
	_ = json.NewDecoder(x.Body).Decode(&fields)
	return fields
}

func (c *openAPIChecker) call(a *agent, request, body string, status int) map[string]any {
	return c.validate(c.start(a, request, body, status)())
}

// stream returns a function that validates events up to the next one with the given name, and returns that one.
func (c *openAPIChecker) stream(a *agent, request, body string) func(name string) map[string]any {
	x := c.start(a, request, body, http.StatusOK)()
	content := x.RequestValidationInput.Route.Operation.Responses.Status(x.Status).Value.Content
	media := content.Get(x.Header.Get("Content-Type"))
	if media == nil {
		c.t.Fatalf("%s: undocumented content type %s", request, x.Header.Get("Content-Type"))
	}
	lines := bufio.NewScanner(x.Body)
	return func(want string) map[string]any {
		for name := ""; lines.Scan(); {
			switch field, value, _ := strings.Cut(lines.Text(), ": "); field {
			case "event":
				name = value
			case "data":
				var event map[string]any
				c.must(request, json.Unmarshal([]byte(value), &event))
				c.must(request, media.Schema.Value.VisitJSON(event))
				if name == want {
					return event
				}
			}
		}
		c.t.Fatalf("%s ended without the event %s: %v", request, want, lines.Err())
		return nil
	}
}
