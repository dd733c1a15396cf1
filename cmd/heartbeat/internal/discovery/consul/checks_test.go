package consul

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"heartbeat/cmd/heartbeat/internal/test/testport"
)

func TestCheckAddedLater(t *testing.T) {
	t.Parallel()
	f := start(t)
	const safe, add = `{"ID":"safe/1","Name":"safe","Port":8200}`, "PUT agent/check/register"
	f.register(safe)
	f.want(add, `{"ID":"safe/1:open","Name":"open","ServiceID":"safe/1","TTL":"1h","Status":"critical"}`, 200)
	f.want("GET health/checks/safe", "", 200, `"CheckID":"safe/1:open"`, `"critical"`, `"Type":"ttl"`, `"ServiceID":"safe/1"`)
	f.register(safe)
	f.want("GET health/service/safe?passing", "", 200, "=[]")
	f.want("PUT agent/check/pass/safe/1:open", "", 200)
	f.want("GET health/service/safe?passing", "", 200, "safe/1")

	// A new check holds traffic back before its first run, and brings its own remove_after.
	release := make(chan struct{})
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-release }))
	defer app.Close()
	f.want(add, fmt.Sprintf(`{"Name":"up","ServiceID":"safe/1","HTTP":%q,"Interval":"1m",
		"DeregisterCriticalServiceAfter":"1h"}`, app.URL), 200)
	f.want("GET health/service/safe?passing", "", 200, "=[]")
	f.want("GET agent/checks", "", 200, `"Name":"up","Status":"critical"`, `"Type":"http"`, `"Name":"open","Status":"passing"`)
	close(release)
	f.await("health/service/safe?passing", "safe/1")
	removeAfter := func(want time.Duration) {
		t.Helper()
		if got := f.cfg.Own.Details()["safe/1"].RemoveAfter; got != want {
			t.Errorf("remove_after is %v, want %v", got, want)
		}
	}
	removeAfter(time.Hour)

	f.want("PUT agent/check/fail/safe/1:open", "", 200)
	f.want("PUT agent/check/deregister/safe/1:open", "", 200)
	f.want("GET health/checks/safe", "", 200, `"CheckID":"up"`, `"passing"`, `"Type":"http"`)
	f.want("PUT agent/check/pass/safe/1:open", "", 404)
	f.want("PUT agent/check/deregister/safe/1:open", "", 404, "Unknown check")
	f.want("PUT agent/check/deregister/up", "", 200)
	removeAfter(0)

	f.want(add, `{"Name":"alive","ServiceID":"safe/1","TTL":"1h","Status":"passing"}`, 200)
	f.want(add, `{"Name":"alive","ServiceID":"safe/1","TTL":"2h"}`, 200)
	f.want("GET health/service/safe?passing", "", 200, `"CheckID":"alive"`)
	f.want("PUT agent/service/register?replace-existing-checks=true", safe, 200)
	f.want("GET agent/checks", "", 200, "={}")
	f.want("PUT agent/service/maintenance/safe/1?enable=true", "", 200)
	f.want("GET agent/checks", "", 200, `"_service_maintenance:safe/1"`, `"Type":"maintenance"`)
	f.want("PUT agent/service/deregister/safe%2F1", "", 200)
	f.register(safe)
	f.want("PUT agent/service/deregister/safe/1", "", 200)
}

func TestCheckRefusals(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.register(`{"Name":"a","Checks":[{"TCP":"localhost:1","Interval":"1h"},{"TTL":"1h"}]}`)
	f.register(`{"Name":"b"}`)
	before := f.want("GET agent/services", "", 200).body
	for body, text := range map[string]string{
		`{"Name":"x","TTL":"1h"}`:                                              "no checks outside a service",
		`{"ServiceID":"b","TTL":"1h"}`:                                         "name is missing",
		`{"Name":"x","ServiceID":"b"}`:                                         "expected one of",
		`{"Name":"x","ServiceID":"a","TTL":"1h"}`:                              "only one ttl",
		`{"Name":"service:a:1","ServiceID":"b","TTL":"1h"}`:                    "another instance",
		`{"Name":"x","ServiceID":"b","Args":["true"],"Interval":"1s"}`:         "script checks",
		`{"Name":"x","ServiceID":"b","TCP":"other.test:1","Interval":"1s"}`:    "not this host",
		`{"Name":"x","ServiceID":"b","TCP":":1","Interval":"1s","Status":"?"}`: "expected passing",
	} {
		f.want("PUT agent/check/register", body, 400, text)
	}
	f.want("PUT agent/check/register", `{"Name":"x","ServiceID":"c","TTL":"1h"}`, 404, "does not exist")
	f.want("GET agent/services", "", 200, "="+before)

	f.want("PUT agent/check/deregister/service:a:1", "", 200)
	f.want("PUT agent/check/pass/service:a:2", "", 200) // its ID has not moved
	f.diskFull.Store(true)
	f.want("PUT agent/check/register", `{"Name":"x","ServiceID":"b","TTL":"1h"}`, 507)
	f.want("PUT agent/check/deregister/x", "", 507)
	f.want("PUT agent/check/deregister/x", "", 507)
}

// The registration follows that of Kratos.
func TestTaggedAddresses(t *testing.T) {
	t.Parallel()
	f := start(t)
	const grpc = `"grpc":{"Address":"grpc://127.0.0.1:9000?isSecure=false","Port":9000}`
	f.register(`{"Name":"shop","Address":"127.0.0.1","Port":8000,"Tags":["version="],"TaggedAddresses":{` + grpc + `}}`)
	for _, path := range []string{"health/service/shop", "catalog/service/shop", "catalog/node/n1", "agent/services"} {
		f.want("GET "+path, "", 200, `TaggedAddresses":{`+grpc+`,"lan_ipv4":{"Address":"127.0.0.1","Port":8000}`, `Tags":["version="]`)
	}
	for _, wrong := range []string{`{"a":{"Port":65536}}`, `{"a=b":{"Port":1}}`, `{"a":"10.0.0.1"}`} {
		f.want("PUT agent/service/register", `{"Name":"shop","TaggedAddresses":`+wrong+`}`, 400, "TaggedAddresses")
	}
}

func TestANewEndpointWakesTheQueriesThatSignalIt(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.register(`{"Name":"web","Port":1}`)
	for _, fields := range []string{`"Port":2`, `"Port":1,"Address":"127.0.0.2"`, `"Port":1,"Meta":{"a":"b"}`} {
		for _, path := range []string{"health/state/any?", "health/checks/web?", "catalog/services?"} {
			f.register(`{"Name":"web","Port":1}`)
			index, result := f.block(path + "wait=10m")
			f.register(`{"Name":"web",` + fields + `}`)
			if r := <-result; r.index <= index {
				t.Fatalf("%s does not wake for %s", path, fields)
			}
		}
	}
}

func TestRedirectsAndThresholds(t *testing.T) {
	t.Parallel()
	f := start(t)
	// The target fails by its status. Closing a server would reset a check that is under way, with another reason.
	var broken atomic.Bool
	target := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if broken.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	defer target.Close()
	app := httptest.NewServer(http.RedirectHandler(target.URL, http.StatusFound))
	defer app.Close()
	closed := "http://" + testport.Address(t)
	// By name, so that the redirect leads to another host.
	url := fmt.Sprintf("http://localhost%s", app.URL[len("http://127.0.0.1"):])
	const plain, patient = `"Method":"GET"`, `"FailuresBeforeCritical":5`
	for name, c := range map[string]struct{ url, option string }{
		"follows": {url, plain}, "stays": {url, `"DisableRedirects":true`}, "patient": {url, patient},
		"closed": {closed, plain}, "closed-for-long": {closed, patient},
	} {
		f.register(fmt.Sprintf(`{"Name":%q,"Check":{"HTTP":%q,"Interval":"300ms",%s}}`, name, c.url, c.option))
	}
	f.await("health/state/passing", "follows", "patient")
	f.await("health/checks/stays", "302")
	broken.Store(true)
	f.await("health/checks/follows", "http: 503", "!times")
	f.await("health/checks/patient", "http: 503, 5 times")
	f.await("health/checks/closed", "connection refused", "!times")
	f.await("health/checks/closed-for-long", "connection refused, 5 times")
}
