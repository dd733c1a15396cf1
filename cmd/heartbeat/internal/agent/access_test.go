//go:build unix

package agent

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip/httpapi"
)

func writePrivate(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestReloadAppliesTokensAndRoles(t *testing.T) {
	t.Chdir(t.TempDir())
	const first, second, shop = "first-token-0123456789", "second-token-0123456789", "shop-token-0123456789"
	configure := func(api string) {
		writePrivate(t, "agent.yaml", "profile: local\nnetwork: {port: 0}\nlog: {format: json}\napi: {read_address: '127.0.0.1:0', "+api+"}\n")
	}
	writePrivate(t, "admin.token", first)
	writePrivate(t, "shop.token", "\ufeff"+shop+"\r\n")
	configure("address: '127.0.0.1:0', token_file: admin.token")
	load := func() (*config.Settings, error) { return config.Resolve(fileSources(t, "agent.yaml")) }
	s, err := load()
	if err != nil {
		t.Fatal(err)
	}
	r := beginWith(t, Options{Settings: s, Reload: load})
	with := func(token string) *httpapi.Client {
		return client(t, httpapi.ClientConfig{Address: r.api.Address(), Token: token})
	}
	reload := func(token, want string) {
		t.Helper()
		answer, err := with(token).Reload(t.Context())
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(answer.TakenOver, answer.NeedARestart)
		}
		if !strings.Contains(got, want) {
			t.Fatalf("reload: %s, want %s", got, want)
		}
	}
	reload(first, "[] []")
	writePrivate(t, "admin.token", second)
	reload(first, "[the API's tokens and roles] []")
	reload(first, "does not accept this token")

	configure("address: '127.0.0.2:0', token_file: admin.token, roles: {app: [token: ./shop.token]}")
	reload(second, "[api.roles.app the API's tokens and roles] [api.address]")
	reload(shop, "the caller (token:shop) has the app role, and this request needs admin")
	if err := with(shop).RegisterService(t.Context(), httpapi.ServiceRegistration{Name: "web", Port: 80}); err != nil {
		t.Error(err)
	}
	if line := r.log.wait(t, "API request refused"); line["level"] != "warn" {
		t.Errorf("audit line: %v", line)
	}

	writePrivate(t, "shop.token", "short")
	writePrivate(t, "admin.token", first)
	reload(second, "api.roles.app: token file ./shop.token")
	if _, err := with(first).Info(t.Context()); !errors.Is(err, httpapi.ErrNotAuthorised) {
		t.Errorf("a refused reload applied a token: %v", err)
	}

	metrics := client(t, httpapi.ClientConfig{Address: fmt.Sprint(r.log.find("the agent is up")["api_read"])})
	if ready, err := metrics.Ready(t.Context()); err != nil || !ready.Ready {
		t.Errorf("api.read_address: %v, %v", ready, err)
	}
	if _, err := metrics.Info(t.Context()); err == nil {
		t.Error("api.read_address serves /v1")
	}
	for _, token := range []string{first, second, shop} {
		if strings.Contains(r.log.String(), token) {
			t.Error("the log shows a token")
		}
	}
}

func TestAccessSettingsAreValidated(t *testing.T) {
	const secret = "pasted-secret-0123456789"
	for api, want := range map[string]string{
		"address: '0.0.0.0:7980'":                                  "set api.roles, api.token_file or",
		"address: '0.0.0.0:7980', roles: {read: [local]}":          "<nil>",
		"socket: a.sock, roles: {app: [group: 7, 'USER:0']}":       "<nil>",
		"roles: {app: ['group:0']}":                                "set api.socket",
		"socket: a.sock, roles: {app: [group: no-such-group]}":     `no group "no-such-group"`,
		"roles: {admin: [cert: ops]}":                              "set api.tls.client_ca",
		"roles: {admin: [" + secret + "]}":                         "entry 1: write local, user:NAME",
		"roles: {admin: [token: " + secret + "]}":                  "never the token itself",
		"roles: {admin: [token: /no/such/file]}":                   "no such file",
		"roles: {write: [local]}":                                  `"api.roles.write" is not known`,
		"read_address: 7981":                                       "is not host:port",
		"address: '127.0.0.1:7', read_address: '127.0.0.1:7'":      "the same as api.address",
		"address: 'unix:/run/a.sock', socket: 'unix:/run/a.sock' ": "the same as api.address",
	} {
		file := t.TempDir() + "/agent.yaml"
		writePrivate(t, file, "api: {"+api+"}\n")
		s, err := config.Resolve(fileSources(t, file))
		if err == nil {
			_, err = loadSecrets(s)
		}
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, secret) {
			t.Errorf("%s: %s, want %s", api, got, want)
		}
	}
}
