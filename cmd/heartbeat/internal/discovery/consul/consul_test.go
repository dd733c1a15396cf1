package consul

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"heartbeat/cmd/heartbeat/internal/discovery/services"
	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
)

// fixture is a real node with its services and the API, on a loopback port.
type fixture struct {
	*API
	t        *testing.T
	url      string
	registry *prometheus.Registry
	stop     func()
	unready  atomic.Bool
	diskFull atomic.Bool

	mu  sync.Mutex
	log bytes.Buffer
}

func (f *fixture) Schedule() {}

func (f *fixture) Flush(context.Context) error {
	if f.diskFull.Load() {
		return errors.New("no space left on device")
	}
	return nil
}

func (f *fixture) Write(p []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.log.Write(p)
}

type serviceNode struct{ *gossip.Node }

func (serviceNode) FailedMembers() []string { return nil }

func start(t *testing.T, grants ...httpapi.Grant) *fixture {
	t.Helper()
	cfg := gossip.Local()
	cfg.Name, cfg.Bind, cfg.Port, cfg.Tags = "n1", "127.0.0.1", 0, map[string]string{"rack": "a:1"}
	node, err := gossip.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Close() })
	f := &fixture{t: t, registry: prometheus.NewRegistry()}
	own := services.New(serviceNode{node}, f, zerolog.Nop(), services.Options{})
	server, err := httpapi.New(httpapi.ServerConfig{
		Node: node, Ready: func() (bool, string) { return true, "" }, Grants: grants, Registry: f.registry,
		Logger: zerolog.New(f).Level(zerolog.InfoLevel),
	})
	if err != nil {
		t.Fatal(err)
	}
	f.API = New(Config{Node: node, Own: own, Server: server, Datacenter: "dc1", Ready: func() bool { return !f.unready.Load() }})
	f.resolve = func(_ context.Context, _, host string) ([]netip.Addr, error) {
		if ip, ok := map[string]string{"this.test": "127.0.0.1", "other.test": "203.0.113.9"}[host]; ok {
			return []netip.Addr{netip.MustParseAddr(ip)}, nil
		}
		return nil, errors.New("no such host")
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	f.url = "http://" + ln.Addr().String() + "/v1/"
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { own.Run(ctx) })
	running.Go(func() {
		if err := f.Serve(ctx, ln); err != nil {
			t.Error(err)
		}
	})
	f.stop = func() { cancel(); running.Wait() }
	t.Cleanup(f.stop)
	return f
}

type response struct {
	status int
	index  uint64
	body   string
}

// do sends a request such as "GET catalog/nodes", with pairs of header names and values.
func (f *fixture) do(request, body string, headers ...string) response {
	method, path, _ := strings.Cut(request, " ")
	req, err := http.NewRequestWithContext(f.t.Context(), method, f.url+path, strings.NewReader(body))
	if err != nil {
		return response{body: err.Error()}
	}
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	req.Host, req.Close = req.Header.Get("Host"), true
	resp, err := (&http.Client{Timeout: time.Minute}).Do(req)
	if err != nil {
		return response{body: err.Error()}
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	index, _ := strconv.ParseUint(resp.Header.Get("X-Consul-Index"), 10, 64)
	return response{resp.StatusCode, index, strings.TrimSpace(string(text))}
}

// check requires the status and each part of the body. A part that begins with ! must be absent, and one that begins
// with = is the whole body.
func (r response) check(status int, parts ...string) error {
	ok := r.status == status
	for _, part := range parts {
		switch part[0] {
		case '!':
			ok = ok && !strings.Contains(r.body, part[1:])
		case '=':
			ok = ok && r.body == part[1:]
		default:
			ok = ok && strings.Contains(r.body, part)
		}
	}
	if !ok {
		return fmt.Errorf("got %d %s\nwant %d with %q", r.status, r.body, status, parts)
	}
	return nil
}

func (f *fixture) want(request, body string, status int, parts ...string) response {
	f.t.Helper()
	r := f.do(request, body)
	if err := r.check(status, parts...); err != nil {
		f.t.Errorf("%s %.200s: %v", request, body, err)
	}
	return r
}

func (f *fixture) register(body string) {
	f.t.Helper()
	f.want("PUT agent/service/register", body, 200)
}

func (f *fixture) await(path string, parts ...string) {
	f.t.Helper()
	eventually(f.t, func() error { return f.do("GET "+path, "").check(200, parts...) })
}

func eventually(t *testing.T, check func() error) {
	t.Helper()
	deadline := time.Now().Add(time.Minute)
	for tick := time.Tick(5 * time.Millisecond); ; <-tick {
		if err := check(); err == nil {
			return
		} else if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}

func (f *fixture) blocked() int {
	families, _ := f.registry.Gather()
	for _, family := range families {
		for _, m := range family.Metric {
			if family.GetName() == "heartbeat_api_streams" && m.Label[0].GetValue() == "blocking" {
				return int(m.Gauge.GetValue())
			}
		}
	}
	return 0
}

// block starts a blocking query with the current index, and returns once the server holds it.
func (f *fixture) block(path string, headers ...string) (index uint64, result <-chan response) {
	f.t.Helper()
	index, before, done := f.do("GET "+path, "", headers...).index, f.blocked(), make(chan response, 1)
	go func() { done <- f.do(fmt.Sprintf("GET %s&index=%d", path, index), "", headers...) }()
	eventually(f.t, func() error {
		if f.blocked() <= before {
			return fmt.Errorf("%s does not block", path)
		}
		return nil
	})
	return index, done
}

func TestReads(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.register(`{"Name":"web","ID":"web-1","Port":80,"Tags":["v=1","Blue"],"Meta":{"k":"x"},"Weights":{"Passing":7,"Warning":2}}`)
	f.register(`{"name":"web","id":"web-2","address":"app.example.org","port":81,"tags":["blue"],"check":{"ttl":"1h"}}`)
	f.register(`{"Name":"db","Check":{},"Checks":null,"SomethingNew":1,"Connect":{"Native":false},"Namespace":"default"}`)
	id := toNode(f.cfg.Node.Self(), "").ID
	for path, parts := range map[string][]string{
		"agent/self":          {`"Datacenter":"dc1"`, `"NodeName":"n1"`},
		"agent/services":      {`"web-1":{"ID":"web-1","Service":"web"`, `"db":{"ID":"db"`},
		"status/leader":       {`"127.0.0.1:`},
		"catalog/datacenters": {`=["dc1"]`},
		"catalog/nodes":       {`"ID":"` + id, `"Address":"127.0.0.1"`, `"Meta":{"rack":"a:1"}`},
		"catalog/node/n1":     {`"Node":{"ID":"` + id, `"web-2":{`},
		"catalog/node/n9":     {"=null"},
		"catalog/services":    {`={"db":[],"web":["Blue","blue","v=1"]}`},
		"catalog/service/web": {`"ServiceAddress":"app.example.org"`, `"ServiceMeta":{"k":"x"}`, `{"Passing":7,"Warning":2}`},
		"health/service/WEB":  {`"ID":"` + id, `"CheckID":"service:web-1"`, `"Status":"critical"`, "!serfHealth"},
		"health/service/db":   {`"Tags":[],"Meta":{},"Weights":{"Passing":1,"Warning":1}`},
		"health/checks/web":   {`"ServiceTags":["Blue","v=1"]`, `!"db"`},
		"health/state/any":    {`"service:db"`, `"service:web-2"`},

		"health/state/critical":                {"web-2", "!web-1"},
		"health/service/none":                  {"=[]"},
		"catalog/service/none":                 {"=[]"},
		"health/checks/none":                   {"=[]"},
		"health/service/web?passing":           {"web-1", "!web-2"},
		"health/service/web?passing=1":         {"web-1", "!web-2"},
		"health/service/web?passing=false":     {"web-1", "web-2"},
		"health/service/web?tag=blue":          {"web-1", "web-2"},
		"health/service/web?tag=blue&tag=v=1":  {"web-1", "!web-2"},
		"catalog/service/web?tag=v":            {"=[]"},
		"catalog/nodes?node-meta=rack:a:1":     {"n1"},
		"catalog/nodes?node-meta=rack:b":       {"=[]"},
		"catalog/services?node-meta=rack:b":    {"={}"},
		"health/service/web?node-meta=other:x": {"=[]"},

		"health/service/web?stale&cached&consistent&near=_agent&dc=DC1&ns=default&filter=&tag=": {"web-1"},
	} {
		f.want("GET "+path, "", 200, parts...)
	}
	if id != "676b8bb8-4ce7-267d-d520-deca4811c8f1" {
		t.Errorf("the ID of n1 has changed to %s", id)
	}
	if instances := f.cfg.Node.Services().Of("web"); !instances[0].NoneIsNone {
		t.Error("a registered service fails open")
	}
}

func TestRefusals(t *testing.T) {
	t.Parallel()
	f := start(t)
	for _, c := range []struct {
		request string
		status  int
		text    string
	}{
		{"PUT kv/a/b", 501, "writes to the KV store"},
		{"DELETE kv/a", 501, "writes to the KV store"},
		{"PUT session/create", 501, "sessions and locks"},
		{"PUT acl/token", 501, "ACLs"},
		{"GET agent/connect/ca/roots", 501, "Connect"},
		{"GET health/connect/web", 501, "Connect"},
		{"GET query/web/execute", 501, "prepared queries"},
		{"PUT catalog/register", 501, "this route"},
		{"GET members", 501, "this route"},
		{"POST agent/service/register", 405, "use PUT"},
		{"GET catalog/services?filter=a==b", 400, "filter"},
		{"GET agent/services?filter=a==b", 400, "filter"},
		{"GET catalog/services?dc=dc2", 400, `datacenter "dc2"`},
		{"GET catalog/services?ns=team", 400, "ns"},
		{"GET health/service/web?peer=default", 400, "peer"},
		{"GET health/service/web?tag=%zz", 400, "URL-encoded"},
		{"GET health/service/web?passing=maybe", 400, "true or false"},
		{"GET health/service/web?index=-1", 400, "index"},
		{"GET health/service/web?wait=5", 400, "duration"},
		{"GET health/state/fine", 400, "any, passing"},
		{"PUT agent/service/deregister/none", 404, "no service"},
		{"PUT agent/service/maintenance/none?enable=true", 404, "no service"},
		{"PUT agent/service/maintenance/none", 400, "enable=true"},
		{"PUT agent/check/pass/service:none", 404, "does not have associated TTL"},
	} {
		f.want(c.request, "", c.status, c.text)
	}
	for fields, text := range map[string]string{
		`"Check":{"Args":["true"],"Interval":"1s"}`:                           "script checks",
		`"Check":{"ScriptArgs":["true"],"Interval":"1s"}`:                     "script checks",
		`"Check":{"script":"true","ttl":"1s"}`:                                "script checks",
		`"Check":{"UDP":"127.0.0.1:1","Interval":"1s"}`:                       "UDP",
		`"Check":{"Interval":"1s","Future":"x"}`:                              "expected one of",
		`"Check":{"TCP":"127.0.0.1:1"}`:                                       "interval is missing",
		`"Check":{"TCP":"other.test:1","Interval":"1s"}`:                      "not this host",
		`"Check":{"TCP":"unknown.test:1","Interval":"1s"}`:                    "cannot resolve",
		`"Check":{"HTTP":"http://127.0.0.1:1","Interval":"1s","Body":"x"}`:    "body",
		`"Check":{"HTTP":"http://u:secret@127.0.0.1:99999","Interval":"10s"}`: "!secret",
		`"Check":{"TTL":30}`:                                                  "duration",
		`"Checks":[{"TTL":"1h"},{"TTL":"2h"}]`:                                "only one ttl",
		`"Connect":{"SidecarService":{}}`:                                     "Connect",
		`"Connect":{"Native":true}`:                                           "Connect",
		`"Kind":"connect-proxy"`:                                              "Connect",
		`"Weights":{"Passing":256,"Warning":1}`:                               "at most 255",
		`"Weights":{"Passing":0}`:                                             "at least 1",
		`"Weights":{"Warning":1}`:                                             "at least 1",
		`"Weights":{}`:                                                        "at least 1",
		`"Port":"80"`:                                                         "without quotes",
		`"Port":65536`:                                                        "port",
		`"name":"other"`:                                                      "twice",
		`"Tags":["consul.check_id"]`:                                          "reserved",
		`"Meta":{"k":"` + longText(5000) + `"}`:                               "limit is 4096",
		`"Notes":"` + longText(maxBody/2) + `",`:                              "not valid JSON",
	} {
		f.want("PUT agent/service/register", `{"Name":"web",`+fields+"}", 400, text)
	}
	f.want("PUT agent/service/register", `{"Name":"web","Notes":"`+longText(maxBody)+`"}`, 413, "64 kB")
	f.want("GET agent/services", "", 200, "={}")
}

func longText(n int) string { return strings.Repeat("x", n) }

func TestUnsynchronizedAgentAnswers500(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.unready.Store(true)
	for _, path := range []string{"catalog/services", "catalog/nodes", "health/service/web?index=5", "status/leader"} {
		f.want("GET "+path, "", 500, "not synchronized")
	}
	f.unready.Store(false)
	f.want("GET health/service/web", "", 200, "=[]")
}

func TestTTLChecks(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.register(`{"Name":"a","Check":{"TTL":"1h"}}`)
	f.want("GET health/checks/a", "", 200, `"critical"`)
	for _, step := range [][]string{
		{"pass/service:a", "", `"Status":"passing"`},
		{"warn/service:a?note=slow", "", `"Status":"warning"`, "slow"},
		{"fail/service:a?note=broken", "", `"Status":"critical"`, "broken"},
		{"update/service:a", `{"Status":"warning","Output":"again"}`, `"Status":"warning"`, "again"},
		{"update/service:a", `{"Status":"passing","Output":""}`, `"Status":"passing"`},
		{"update/service:a", `{"Status":"critical"}`, `"Status":"critical"`},
	} {
		f.want("PUT agent/check/"+step[0], step[1], 200)
		f.want("GET health/checks/a", "", 200, step[2:]...)
	}
	f.want("PUT agent/check/update/service:a", `{"Status":"fine"}`, 400)
	f.want("PUT agent/check/warn/service:a", "", 200)
	f.want("GET health/service/a?passing", "", 200, "=[]")

	f.register(`{"Name":"b","Check":{"CheckID":"jobs/b","TTL":"1h","Status":"passing"}}`)
	f.want("GET health/checks/b", "", 200, `"CheckID":"jobs/b"`, `"passing"`, `"ServiceTags":[]`)
	f.register(`{"Name":"b","Check":{"CheckID":"jobs/b","TTL":"1h"}}`)
	f.want("GET health/checks/b", "", 200, `"passing"`)
	f.want("PUT agent/check/fail/jobs/b", "", 200)
	f.want("PUT agent/check/pass/service:b", "", 404)
	f.want("PUT agent/service/register", `{"Name":"c","Check":{"CheckID":"jobs/b","TTL":"1h"}}`, 400, "another instance")

	f.register(`{"Name":"d","Check":{"TTL":"1s","Status":"warning"}}`)
	f.await("health/checks/d", "no beat within 1s")
}

// The registrations follow those of Fabio and Spring Cloud Consul.
func TestChecksOfKnownClients(t *testing.T) {
	t.Parallel()
	f := start(t)
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/actuator/health" && !strings.HasPrefix(r.Host, "this.test:") {
			w.WriteHeader(http.StatusMisdirectedRequest)
		}
	}))
	defer app.Close()
	port := app.Listener.Addr().(*net.TCPAddr).Port
	f.register(fmt.Sprintf(`{"ID":"fabio-h.example-9998","Name":"fabio","Check":null,"Checks":[
		{"CheckID":"fabio-h.example-9998-ttl","TTL":"15s","DeregisterCriticalServiceAfter":"1m0s"},
		{"HTTP":"%s/health","Interval":"1s","Timeout":"3s"}]}`, app.URL))
	f.want("PUT agent/check/update/fabio-h.example-9998-ttl", `{"Status":"passing","Output":""}`, 200)
	f.register(fmt.Sprintf(`{"ID":"app-1","Name":"app","Tags":["secure=false"],"Address":"this.test","Meta":{},"Check":
		{"HTTP":"http://this.test:%d/actuator/health","Interval":"10s","Header":{}}}`, port))
	f.register(fmt.Sprintf(`{"Name":"tcp","Checks":[{"TCP":"0.0.0.0:%d","Interval":"1s"},{"TTL":"1h"},
		{"TCP":"this.test:%[1]d","Interval":1000000000}]}`, port))
	f.want("PUT agent/check/pass/service:tcp:2", "", 200)
	f.await("health/state/passing", `"fabio"`, `"app"`, `"tcp"`)
	f.want("GET health/service/app", "", 200, `"Address":"this.test"`)
	app.Close()
	f.await("health/service/tcp?passing", "=[]")
}

func TestMaintenance(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.register(`{"Name":"web"}`)
	f.register(`{"Name":"web","ID":"web-2"}`)
	f.want("PUT agent/service/maintenance/web?enable=True&reason=deploy", "", 200)
	f.want("GET health/state/critical", "", 200, `"_service_maintenance:web"`, "Service Maintenance Mode", "deploy", "!web-2")
	f.want("PUT agent/service/maintenance/web?enable=false", "", 200)
	f.want("GET health/state/critical", "", 200, "=[]")

	if _, err := f.cfg.Own.Drain(t.Context(), "", httpapi.Drain{}); err != nil {
		t.Fatal(err)
	}
	f.want("PUT agent/service/maintenance/web?enable=false", "", 200)
	f.want("GET health/state/passing", "", 200, "=[]") // the node drain holds
	f.want("PUT agent/service/deregister/web", "", 200)
	f.want("GET health/service/web", "", 200, `"web-2"`, `!"ID":"web",`)
	f.want("PUT agent/service/deregister/web", "", 404, "not a name")
	f.want("GET health/service/web", "", 200, `"web-2"`)
}

func TestUnsavedChangeIsAnError(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.diskFull.Store(true)
	f.want("PUT agent/service/register", `{"Name":"web","Check":{"TTL":"1h"}}`, 507, "no space left")
	for _, path := range []string{
		"check/pass/service:web", "check/warn/service:web", "check/fail/service:web",
		"service/maintenance/web?enable=true", "service/maintenance/web?enable=false", "service/deregister/web",
	} {
		f.want("PUT agent/"+path, "", 507, "no space left")
	}
}

func TestAChangeWakesOnlyItsQueries(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.register(`{"Name":"web","Tags":["a"]}`)
	f.register(`{"Name":"web","ID":"web-b","Tags":["b"]}`)
	f.register(`{"Name":"db"}`)
	type blocked struct {
		path   string
		index  uint64
		result <-chan response
	}
	block := func(paths ...string) (list []blocked) {
		for _, path := range paths {
			index, result := f.block(path)
			list = append(list, blocked{path, index, result})
		}
		return list
	}
	woken := func(list []blocked, parts ...string) {
		t.Helper()
		for _, b := range list {
			r := <-b.result
			if err := r.check(200, parts...); err != nil || r.index <= b.index {
				t.Errorf("%s: index %d after %d: %v", b.path, r.index, b.index, err)
			}
		}
	}
	health := block("health/service/WEB?", "health/service/web?tag=a", "health/state/any?")
	withNodes := block("health/service/db?", "health/service/web?tag=b", "catalog/service/web?", "catalog/nodes?")
	names := block("catalog/services?", "health/service/new?")
	_, kv := f.block("kv/fabio/config?recurse&consistent")

	f.want("PUT agent/service/maintenance/web?enable=true", "", 200)
	woken(health, "_service_maintenance:web")
	if _, err := f.cfg.Node.UpdateTags(t.Context(), map[string]string{"rack": "moved"}, nil); err != nil {
		t.Fatal(err)
	}
	woken(withNodes, "moved") // had they woken earlier, they would lack it
	f.register(`{"Name":"new"}`)
	woken(names, `"new"`)
	f.stop()
	if err := (<-kv).check(503, "stopping"); err != nil {
		t.Error(err)
	}
}

func TestConsulIndexes(t *testing.T) {
	t.Parallel()
	f := start(t)
	began := uint64(time.Now().UnixMicro())
	first := f.want("GET health/service/web", "", 200).index
	if first < began || first > uint64(time.Now().UnixMicro()) {
		t.Errorf("index %d is not the time in microseconds, %d", first, began)
	}
	held := func(request string, status int, least time.Duration) uint64 {
		t.Helper()
		sent := time.Now()
		r := f.want(request, "", status)
		if took := time.Since(sent); took < least {
			t.Errorf("%s was held for only %v", request, took)
		}
		return r.index
	}
	f.register(`{"Name":"other"}`)
	if index := held(fmt.Sprint("GET health/service/web?wait=50ms&index=", first), 200, 50*time.Millisecond); index != first {
		t.Errorf("the index went from %d to %d without a change", first, index)
	}
	f.register(`{"Name":"web"}`)
	current := held(fmt.Sprint("GET health/service/web?index=", first), 200, 0)
	if current <= first {
		t.Errorf("index %d follows %d", current, first)
	}
	// Those of an earlier run or another agent are held briefly, not for the default of five minutes.
	for _, unknown := range []uint64{first - 1, current + 1e9} {
		if index := held(fmt.Sprint("GET health/service/web?index=", unknown), 200, unknownIndexHold); index != current {
			t.Errorf("got index %d, want %d", index, current)
		}
	}
	kv := f.want("GET kv/fabio/config?recurse", "", 404, "=").index
	if index := held(fmt.Sprint("GET kv/fabio/config?wait=50ms&index=", kv), 404, 50*time.Millisecond); index != kv || kv == 0 {
		t.Errorf("the KV index went from %d to %d", kv, index)
	}
}

func TestIndexesAreBounded(t *testing.T) {
	var x indexes
	active := &query{service: "web"}
	kept := x.acquire(active)
	for i := range 2 * maxIndexes {
		x.release(x.acquire(&query{service: strconv.Itoa(i)}))
	}
	if len(x.entries) > maxIndexes || len(x.active) != 1 || x.acquire(active) != kept {
		t.Errorf("%d entries, %d active, or the active one was forgotten", len(x.entries), len(x.active))
	}
}

func TestConsulAccess(t *testing.T) {
	t.Parallel()
	const reader, app = "reader-0123456789", "app-token-0123456789"
	grants := []httpapi.Grant{
		{Role: httpapi.RoleRead, Kind: httpapi.GrantToken, Name: "reader", Token: reader},
		{Role: httpapi.RoleApp, Kind: httpapi.GrantToken, Name: "app", Token: app},
	}
	f := start(t, grants...)
	const header = "X-Consul-Token"
	for _, rt := range f.Routes() {
		request := rt.Method + " " + strings.NewReplacer("/v1/", "", "{", "", "}", "", "...", "").Replace(rt.Path)
		for token, allowed := range map[string]bool{"": false, "wrong": false, reader: rt.Method == "GET", app: true} {
			if r := f.do(request, "", header, token); (r.status != 403) != allowed || r.status == 401 || r.status == 0 {
				t.Errorf("%s with token %q: %+v", request, token, r)
			}
		}
	}
	for _, c := range []struct {
		query   string
		headers []string
		status  int
	}{
		{"", []string{"Authorization", "Bearer " + reader}, 200},
		{"token=" + reader, nil, 200},
		{"", []string{header, reader, "Authorization", "Basic Og=="}, 200},
		{"", []string{header, reader, "Origin", "http://page.test"}, 403},
		{"", []string{header, reader, "Host", "page.test"}, 403},
	} {
		if err := f.do("GET catalog/nodes?"+c.query, "", c.headers...).check(c.status); err != nil {
			t.Errorf("%v: %v", c, err)
		}
	}

	f.do("PUT agent/service/register?token="+app, `{"Name":"web","EnableTagOverride":true}`)
	_, revoked := f.block("catalog/services?", header, reader)
	_, stays := f.block("catalog/services?", header, app)
	if err := f.cfg.Server.SetAccess(httpapi.Access{Grants: grants[1:]}); err != nil {
		t.Fatal(err)
	}
	if err := (<-revoked).check(403, "Permission denied"); err != nil {
		t.Error(err)
	}
	f.do("PUT agent/service/register", `{"Name":"db"}`, header, app)
	if err := (<-stays).check(200, `"db"`); err != nil {
		t.Error(err)
	}
	f.stop()
	log := response{body: f.log.String()}
	err := log.check(0, `"caller":"token:app"`, `"subject":"web; ignored fields: EnableTagOverride"`, "API request refused", "!"+app,
		`"status":403`, `!"status":401`)
	if err != nil {
		t.Error(err)
	}
}

func TestStatusOfAnInstance(t *testing.T) {
	for want, instances := range map[string][]gossip.Instance{
		passing: {
			{State: gossip.ServiceUnwatched, Serving: true},
			{State: gossip.ServiceFailing, Serving: true, FailOpen: true},
		},
		critical: {
			{State: gossip.ServiceLost},
			{State: gossip.ServiceWarning, ZeroWeight: true},
		},
	} {
		for _, i := range instances {
			if got := toCheck(i, nil); got.Status != want {
				text, _ := json.Marshal(got)
				t.Errorf("got %s, want %s", text, want)
			}
		}
	}
}
