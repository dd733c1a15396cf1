//go:build unix

package agent

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip/httpapi"
)

func TestConsulSettingsAreChecked(t *testing.T) {
	for yaml, want := range map[string]string{
		"consul: {address: '127.0.0.1:8500', datacenter: EU-1}":                 "<nil>",
		"consul: {address: '0.0.0.0:8500'}":                                     "consul.address: the API's address 0.0.0.0:8500 is reachable",
		"consul: {address: '0.0.0.0:8500'}\napi: {roles: {read: [local]}}":      "<nil>",
		"consul: {address: 8500}":                                               "is not host:port",
		"consul: {address: '127.0.0.1:99999'}":                                  "is not host:port",
		"consul: {address: '127.0.0.1:7980'}":                                   "the same as api.address",
		"consul: {address: '127.0.0.1:53'}\ndns: {address: '127.0.0.1:53'}":     "is also dns.address",
		"consul: {address: 'unix:/run/a.sock'}\napi: {socket: /run/a.sock}":     "the same socket",
		"consul: {address: 'unix:/run/a.sock'}\napi: {roles: {app: [user: 7]}}": "<nil>",
		"consul: {datacenter: eu.1}":                                            "not a name such as dc1",
		"consul: {datacenter: Service}":                                         "already has a meaning",
	} {
		file := t.TempDir() + "/agent.yaml"
		writePrivate(t, file, "network: {bind: 127.0.0.1}\nservices: {dir: ''}\n"+yaml)
		s, err := config.Resolve(fileSources(t, file))
		if err == nil {
			_, err = Check(s)
		}
		if got := fmt.Sprint(err); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", yaml, got, want)
		}
	}
}

func TestConsulListenerFollowsReloads(t *testing.T) {
	t.Chdir(t.TempDir())
	const first, second = "first-token-0123456789", "second-token-0123456789"
	configure := func(address, token string) {
		writePrivate(t, "admin.token", token)
		writePrivate(t, "agent.yaml", "profile: local\nnetwork: {bind: 127.0.0.1, port: 0}\nlog: {format: json}\n"+
			"api: {address: '127.0.0.1:0', token_file: admin.token}\nconsul: {address: '"+address+"'}\n")
	}
	configure("127.0.0.1:0", first)
	load := func() (*config.Settings, error) { return config.Resolve(fileSources(t, "agent.yaml")) }
	s, err := load()
	if err != nil {
		t.Fatal(err)
	}
	r := beginWith(t, Options{Settings: s, Reload: load})
	status := func(token string) int {
		url := fmt.Sprint("http://", r.log.wait(t, "the agent is up")["consul"], "/v1/agent/self")
		req, _ := http.NewRequest(http.MethodGet, url, nil)
		req.Close = true
		req.Header.Set("X-Consul-Token", token)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		return resp.StatusCode
	}
	if a, b := status(first), status(second); a != 200 || b != 403 {
		t.Errorf("before the reload: %d and %d", a, b)
	}
	configure("127.0.0.2:0", second)
	answer, err := client(t, httpapi.ClientConfig{Address: r.api.Address(), Token: first}).Reload(t.Context())
	if err != nil || fmt.Sprint(answer.NeedARestart) != "[consul.address]" {
		t.Fatalf("reload: %+v, %v", answer, err)
	}
	if a, b := status(first), status(second); a != 403 || b != 200 {
		t.Errorf("after the reload: %d and %d", a, b)
	}
}
