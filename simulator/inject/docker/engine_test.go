package docker

import (
	"fmt"
	"strings"
	"testing"
)

func TestEngineFollowsTheDockerCommand(t *testing.T) {
	for _, c := range []struct{ env, want string }{
		{"", "unix /var/run/docker.sock"},
		{"DOCKER_HOST=unix:///x DOCKER_TLS_VERIFY=1", "unix /x http://docker"},
		{"DOCKER_HOST=tcp://docker:2375", "tcp docker:2375 http://docker:2375"},
		{"DOCKER_HOST=docker", "tcp docker:2375 http://docker:2375"},
		{"DOCKER_HOST=tcp://:99/prefix/", "tcp localhost:99 http://localhost:99/prefix"},
		{"DOCKER_HOST=tcp://[::1]:99 DOCKER_CERT_PATH=/certs", "tcp [::1]:99 http://[::1]:99"},
		{"DOCKER_HOST=tcp://docker:2376 DOCKER_TLS=1", "https://docker:2376"},
		{"DOCKER_HOST=tcp://docker:2376 DOCKER_TLS_VERIFY=0 DOCKER_CONFIG=missing", "missing/ca.pem"},
		{"DOCKER_HOST=tcp://docker:2376 DOCKER_TLS_VERIFY=1 DOCKER_CONFIG=missing DOCKER_CERT_PATH=absent", "absent/ca.pem"},
		{"DOCKER_HOST=ssh://user:secret@host", "ssh:// is not supported"},
		{"DOCKER_HOST=tcp://user:secret@host:port", "is invalid"},
		{"DOCKER_HOST=/var/run/docker.sock", "is invalid"},
	} {
		for _, name := range []string{"PATH", "DOCKER_HOST", "DOCKER_TLS", "DOCKER_TLS_VERIFY", "DOCKER_CERT_PATH", "DOCKER_CONFIG"} {
			t.Setenv(name, "")
		}
		t.Setenv("HOME", t.TempDir())
		for pair := range strings.FieldsSeq(c.env) {
			name, value, _ := strings.Cut(pair, "=")
			t.Setenv(name, value)
		}
		e, err := findEngine(t.Context())
		got := strings.ReplaceAll(fmt.Sprintln(e.network, e.address, e.base, err), `\`, "/")
		if !strings.Contains(got, c.want) || strings.Contains(got, "secret") {
			t.Errorf("%s: got %s, want %s", c.env, got, c.want)
		}
	}
}
