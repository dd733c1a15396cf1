//go:build system

package e2e

import (
	"testing"

	"heartbeat/simulator/testtier"
)

// HAProxy polls the agent with its own defaults, and puts tags into headers, whose values are log formats.
func TestHAProxyReadsChecksAndTags(t *testing.T) {
	testtier.System(t)
	testtier.NeedProgram(t, "haproxy")
	testtier.NeedProgram(t, "curl")
	hostWithoutPackage(t).steps(
		`mkdir services; echo '{name: web, port: 80, tags: {a: "50%off", b: "%[env(MARK)]"}}' >services/web.yaml
		cat >h.tmpl <<'END'
defaults
  mode http
  timeout client 5s
  timeout server 5s
  timeout connect 5s
  option log-health-checks
listen web
  bind 127.0.0.1:82
  option httpchk GET /check/web
  server api 127.0.0.1:7980 check
  server read 127.0.0.1:7990 check
  {{- range $key, $value := (index (serving "web") 0).RawTags}}
  http-response set-header X-{{$key}} {{quoteHAProxy $value}}
  {{- end}}
backend options
  option httpchk /check/web
  server api 127.0.0.1:7980 check
END
		agent root n1 --set services.dir=services --set api.read_address=127.0.0.1:7990 &`, "",
		`heartbeat render --once h.tmpl h.cfg && curl -fsS 127.0.0.1:7980/check/web`, "... cannot be quoted safely ...",
		`MARK=secret haproxy -db -f h.cfg >h.log 2>&1 &`, "",
		`grep -c 'succeeded.*code: 200' h.log`, "3",
		`curl -si 127.0.0.1:82/healthz | tr -d '\r' | grep '^x-[ab]'`, "x-a: 50_off x-b: _[env(MARK)]",
	)
}
