package httpapi

import (
	"net/http"
	"slices"
	"strings"
	"testing"
)

// allowed has the methods of every path.
var allowed = map[string]string{
	"/v1/members": "GET, HEAD", "/v1/members/{name}": "GET, HEAD", "/v1/info": "GET, HEAD", "/v1/journal": "GET, HEAD", "/v1/history": "GET, HEAD",
	"/v1/why/{name}": "GET, HEAD", "/v1/partitions": "GET, HEAD", "/v1/majority": "GET, HEAD", "/v1/join": "POST", "/v1/leave": "POST", "/v1/reload": "POST", "/v1/force-leave": "POST",
	"/v1/tags": "GET, HEAD, PATCH", "/v1/keys/cluster": "GET, HEAD", "/v1/keys/rotate": "POST",
	"/v1/keys": "GET, HEAD, POST", "/v1/events": "GET", "/v1/logs": "GET",
	"/v1/services": "GET, HEAD, POST", "/v1/services/{name}": "GET, HEAD", "/check/{name}": "GET, HEAD", "/v1/services/{name}/remove": "POST", "/v1/services/{name}/beat": "POST",
	"/v1/services/{name}/drain": "POST", "/v1/services/{name}/undrain": "POST", "/v1/drain": "POST", "/v1/undrain": "POST", "/v1/announcements": "GET, HEAD, POST", "/v1/discovery/prometheus": "GET, HEAD",
	"/v1/tasks":               "POST",
	"/v1/leads/{name}/beat":   "POST",
	"/v1/leads/{name}/fenced": "POST",
	"/v1/leads":               "GET, HEAD", "/v1/leads/voters": "POST", "/v1/leads/{name}/hold": "POST", "/v1/leads/{name}/release": "POST", "/v1/leads/{name}/move": "POST", "/lead/{name}": "GET, HEAD",
	"/v1/leads/{name}/run/start": "POST", "/v1/leads/{name}/run/confirm": "POST", "/v1/leads/{name}/run/finish": "POST",
	"/v1/leads/{name}/eligible": "POST", "/v1/leads/{name}/override": "POST", "/v1/leads/{name}/forget": "POST",
	"/v1/sessions": "GET, HEAD, POST", "/v1/sessions/beat": "POST", "/v1/sessions/events": "GET", "/v1/sessions/{id}/owner": "GET, HEAD", "/v1/sessions/{id}/close": "POST",
	"/v1/sessions/open": "POST", "/v1/sessions/close": "POST", "/v1/sessions/releases": "GET, HEAD", "/v1/sessions/releases/claim": "POST",
	"/v1/sessions/releases/ack": "POST", "/v1/sessions/releases/retry": "POST", "/v1/sessions/releases/discard": "POST",
	"/v1/status": "GET, HEAD",
	"/v1/links":  "GET, HEAD", "/v1/links/probe": "POST", "/v1/measurements": "GET, HEAD",

	"/v1/invitations": "POST", "/v1/invitations/redeem": "POST",

	"/v1/checks":   "GET, HEAD",
	"/v1/detector": "GET, HEAD", "/v1/debug/log": "GET, HEAD", "/v1/debug/goroutine": "GET, HEAD", "/v1/debug/heap": "GET, HEAD",

	"/healthz": "GET, HEAD", "/readyz": "GET, HEAD", "/metrics": "GET, HEAD",
}

// Every path answers every method, with a body and without: as the API says, or that it has no such method, and which it has.
func TestMethods(t *testing.T) {
	for _, rt := range new(Server).table() {
		if !slices.Contains(strings.Split(allowed[rt.Path], ", "), rt.Method) {
			t.Errorf("%s %s is not in the table of this test", rt.Method, rt.Path)
		}
	}
	needFields := []string{"/release", "/fenced", "/confirm", "/finish", "/eligible", "/override", "/tasks", "/redeem"}
	bodies := map[string]string{}
	for _, m := range mutations {
		bodies[m.method+" "+m.path] = m.body
	}
	for path, list := range allowed {
		h := start127(t, nil)
		h.node.ring = keyring(t)
		for _, method := range []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "TRACE", "PROPFIND"} {
			has := slices.Contains(strings.Split(list, ", "), method)
			if has && list == "GET" {
				continue // a stream, which does not end
			}
			target := strings.Replace(path, "{name}", "n3", 1)
			if path == "/v1/discovery/prometheus" {
				target += "?port=9100"
			}
			for _, body := range []string{"", bodies[method+" "+path], "{}"} {
				status, header, answer := h.do(t, method, target, body)
				want := http.StatusOK
				switch {
				case has && path == "/v1/services/{name}": // this node knows no service
					want = http.StatusNotFound
				case has && path == "/check/{name}":
					want = http.StatusServiceUnavailable
				case !has:
					want = http.StatusMethodNotAllowed
				case bodies[method+" "+path] != "" && body == "":
					want = http.StatusUnsupportedMediaType
				case needsRealNode(path) && (body != "{}" || !slices.Contains(needFields, path[strings.LastIndex(path, "/"):])):
					want = http.StatusServiceUnavailable
				case body == "{}" && body != bodies[method+" "+path] && method != "GET" && method != "HEAD":
					want = http.StatusBadRequest
				}
				if status != want {
					t.Errorf("%s %s with body %q: %d, want %d: %s", method, path, body, status, want, answer)
				}
				if !has && header.Get("Allow") != list || has && header.Get("Allow") != "" {
					t.Errorf("%s %s with body %q: Allow: %q, want %q", method, path, body, header.Get("Allow"), list)
				}
				wantProblem := want != http.StatusOK && !(has && path == "/check/{name}") // a failed check is an answer
				if isProblem := header.Get("Content-Type") == typeProblem; isProblem != wantProblem {
					t.Errorf("%s %s with body %q: Content-Type: %q", method, path, body, header.Get("Content-Type"))
				}
			}
		}
	}
	h := start127(t, nil)
	for _, method := range []string{"GET", "POST", "DELETE", "OPTIONS"} {
		if status, _, _ := h.do(t, method, "/v1/nowhere", ""); status != http.StatusNotFound {
			t.Errorf("%s of a path that is not there: %d", method, status)
		}
	}
}
