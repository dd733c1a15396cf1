//go:build system

package e2e

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

func TestConvertedDirectoryKeepsASlowServerHealthy(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	slow := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		time.Sleep(300 * time.Millisecond) // longer than the interval
	}))
	defer slow.Close()
	dir := directory(t, map[string]string{
		"consul.env": "not = a definition\"",
		"consul.hcl": "# only comments\n",
		"db.json":    `{"service": {"name": "db", "port": 5432}}`,
		"web.hcl": `services = [{ name = "cache", port = 6379 }]
services = [{
  name = "web"
  port = 80
  meta { a = "1" }
  meta { b = "2" }
  check { http = "` + slow.URL + `", interval = "100ms" }
}]`,
	})
	out, errs, code := heartbeat(t, nil, "config", "from-consul", dir)
	if code != 0 {
		t.Fatalf("exit code %d: %s", code, errs)
	}
	wantIn(t, out, "name: db", "name: cache", `meta.a: "1"`, `meta.b: "2"`, "every: 100ms", "timeout: 10s")

	a := newAgent(t, "n1", "SERVICES_DIR="+directory(t, map[string]string{"all.yaml": out}))
	a.start()
	eventually(t, a.shows(`"passing"`, "services", "web", "--format", "json"))
}

func TestConversionLimits(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	const service, check = "service { name = \"a\" }\n", "check { service_id = \"a\", ttl = \"1s\" }\n"
	for services, want := range map[int]string{4000: "more than 512 services", 513: "more than 512 services", 512: "limit of 16"} {
		dir := directory(t, map[string]string{"a.hcl": strings.Repeat(service, services) + strings.Repeat(check, 4000)})
		if _, errs, code := heartbeat(t, nil, "config", "from-consul", dir); code == 0 || !strings.Contains(errs, want) {
			t.Errorf("%d services: exit code %d, want %q: %.300s", services, code, want, errs)
		}
	}
}

func TestEveryConsulIDDeregisters(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "c.sock")
	a := newAgent(t, "n1", "CONSUL_ADDRESS=unix:"+socket)
	a.start()
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}
	client := http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	put := func(path, body string, want int) {
		t.Helper()
		req, err := http.NewRequest(http.MethodPut, "http://localhost/v1/agent/"+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		resp, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		if resp.Body.Close(); resp.StatusCode != want {
			t.Errorf("%s: %s, want %d", path, resp.Status, want)
		}
	}
	for _, id := range []string{"a/b", "a//b", "a/", "a//", "a/./b", "a/../b", "a/.."} {
		put("service/register", fmt.Sprintf(`{"Name": "web", "ID": %q, "Port": 80, "Check": {"TTL": "1h"}}`, id), http.StatusOK)
		put("check/pass/service:"+id, "", http.StatusOK)
		put("service/maintenance/"+id+"?enable=true", "", http.StatusOK)
		put("service/deregister/"+id, "", http.StatusOK)
		put("check/pass/service:"+id, "", http.StatusNotFound)
	}
}
