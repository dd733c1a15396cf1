package httpapi

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
)

var allRoles = []Role{RoleRead, RoleApp, RoleAdmin}

func tokenOf(role Role) string { return testToken + "-" + string(role) }

func bearer(role Role) string { return "Authorization: Bearer " + tokenOf(role) }

func tokenGrants() (grants []Grant) {
	for _, role := range allRoles {
		grants = append(grants, Grant{Role: role, Kind: GrantToken, Name: string(role), Token: tokenOf(role)})
	}
	return grants
}

func withTokens(cfg *ServerConfig, _ *Server) { cfg.Grants = tokenGrants() }

func TestEveryRouteDeclaresARole(t *testing.T) {
	for _, rt := range new(Server).table() {
		switch {
		case rt.access != accessOpen && !slices.Contains(allRoles, rt.access):
			t.Errorf("%s %s has no role", rt.Method, rt.Path)
		case rt.Method != http.MethodGet && rt.access != RoleApp && rt.access != RoleAdmin:
			t.Errorf("%s %s makes a change, but needs only %s", rt.Method, rt.Path, rt.access)
		}
	}
}

// statusOf sends a request and does not wait for the body, which may be a stream.
func statusOf(t *testing.T, via http.RoundTripper, method, url, body, token string) int {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", typeJSON)
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := via.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	if resp.Header.Get("Content-Type") != typeStream {
		_, _ = io.Copy(io.Discard, resp.Body) // so that the connection is used again
	}
	_ = resp.Body.Close()
	return resp.StatusCode
}

// asPeer sends requests as a process on the Unix socket. TestRolesOfLocalUsers in package e2e uses real users.
type asPeer struct {
	server *Server
	uid    uint32
	groups []uint32
}

func (p asPeer) RoundTrip(r *http.Request) (*http.Response, error) {
	conn := &clientConn{
		limiter: limitConns(nil, 1, nil),
		peer:    &peer{uid: p.uid, groups: p.groups, name: func() string { return fmt.Sprint(p.uid) }},
	}
	ctx := context.WithValue(contextWithLocal(r, &net.UnixAddr{Name: "api.sock"}), connKey{}, conn)
	ctx, cancel := context.WithCancel(ctx)
	cancel() // ends streams
	w := httptest.NewRecorder()
	p.server.ServeHTTP(w, r.WithContext(ctx))
	return w.Result(), nil
}

func mutualTLS(t *testing.T, server, clients *authority) *tls.Config {
	t.Helper()
	cfg, err := LoadTLS(server.path("agent.pem"), server.path("agent.key"), clients.path("ca.pem"))
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

func TestEveryRouteWithEveryRole(t *testing.T) {
	allowed := map[Role][]access{
		"":        {accessOpen},
		RoleRead:  {accessOpen, accessRead},
		RoleApp:   {accessOpen, accessRead, accessApp},
		RoleAdmin: {accessOpen, accessRead, accessApp, accessAdmin},
	}
	ca := newAuthority(t, "ca")
	ca.sign("agent", false)
	ca.sign("client", false)
	const uid, gid = 54321, 54322
	for _, kind := range []GrantKind{GrantToken, GrantCert, GrantUser, GrantGroup, GrantLocal} {
		for role, may := range allowed {
			t.Run(fmt.Sprintf("%s %s", kind, role), func(t *testing.T) {
				onSocket := kind == GrantUser || kind == GrantGroup
				if onSocket && !hasPeerCredentials {
					t.Skip("this system has no peer credentials")
				}
				grant := Grant{Role: role, Kind: kind, Name: "client", Token: testToken, ID: map[GrantKind]uint32{GrantUser: uid, GrantGroup: gid}[kind]}
				h := start127(t, func(cfg *ServerConfig, _ *Server) {
					cfg.Grants = tokenGrants()
					if kind != GrantLocal && kind != GrantToken { // the same kind of grant, for somebody else
						cfg.Grants = append(cfg.Grants, Grant{Role: RoleAdmin, Kind: kind, Name: "other", ID: uid + gid - grant.ID})
					}
					if role != "" {
						cfg.Grants = append(cfg.Grants, grant)
					}
					if kind == GrantCert {
						cfg.TLS = mutualTLS(t, ca, ca)
					}
				})
				h.node.ring = keyring(t)
				transport := &http.Transport{TLSClientConfig: ca.clientTLS("client")}
				defer transport.CloseIdleConnections()
				var via http.RoundTripper = transport
				base, token := h.base, ""
				switch {
				case kind == GrantCert:
					base = "https://" + h.addr
				case onSocket:
					via = asPeer{h.server, uid, []uint32{7, gid}}
				case kind == GrantToken && role != "":
					token = testToken
				}
				for _, rt := range h.server.table() {
					body := ""
					for _, m := range mutations {
						if m.method == rt.Method && m.path == rt.Path {
							body = m.body
						}
					}
					before := len(h.node.changes())
					status := statusOf(t, via, rt.Method, base+rt.Path, body, token)
					refused := status == http.StatusUnauthorized || status == http.StatusForbidden
					if refused == slices.Contains(may, rt.access) {
						t.Errorf("%s %s needs %s: status %d", rt.Method, rt.Path, rt.access, status)
					}
					if refused && len(h.node.changes()) != before {
						t.Errorf("%s %s was refused, but changed %v", rt.Method, rt.Path, h.node.changes()[before:])
					}
				}
			})
		}
	}
}

func TestOtherUsersOnlyReadByDefault(t *testing.T) {
	h := start127(t, nil)
	h.node.ring = keyring(t)
	for _, rt := range h.server.table() {
		status := statusOf(t, asPeer{h.server, 54321, nil}, rt.Method, h.base+rt.Path, "{}", "")
		mayUse := (rt.access == accessOpen || rt.access == accessRead) && !strings.HasPrefix(rt.Path, "/v1/sessions")
		if (status != http.StatusForbidden) != mayUse {
			t.Errorf("%s %s: status %d", rt.Method, rt.Path, status)
		}
	}
}

// HAProxy's option httpchk sends HTTP/1.0 without a Host header, and OPTIONS unless it is given a method.
func TestChecksOfHAProxy(t *testing.T) {
	h := start127(t, nil)
	for request, want := range map[string]string{
		"GET /healthz HTTP/1.0": "200", "OPTIONS /healthz HTTP/1.0": "200", "OPTIONS /v1/info HTTP/1.0": "405",
		"GET /healthz HTTP/1.0\r\nHost: example.org": "403", "OPTIONS /healthz HTTP/1.0\r\nOrigin: null": "403",
	} {
		conn, err := net.Dial("tcp", h.addr)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprint(conn, request, "\r\n\r\n")
		response, err := io.ReadAll(conn)
		if _ = conn.Close(); !strings.HasPrefix(string(response), "HTTP/1.0 "+want) {
			t.Errorf("%q: want %s, got %s, %v", request, want, response, err)
		}
	}
}

func TestLocalMeansLoopbackAtBothEnds(t *testing.T) {
	for _, tc := range []struct {
		local, remote string
		want          bool
	}{
		{"127.0.0.1", "127.0.0.9:1", true}, {"::1", "[::1]:1", true},
		{"192.0.2.1", "192.0.2.1:1", false}, {"127.0.0.1", "192.0.2.2:1", false}, {"192.0.2.1", "127.0.0.1:1", false},
	} {
		r := httptest.NewRequest("GET", "/", nil)
		r.RemoteAddr = tc.remote
		if got := fromThisHost(r.WithContext(contextWithLocal(r, &net.TCPAddr{IP: net.ParseIP(tc.local)}))); got != tc.want {
			t.Errorf("%+v: %v", tc, got)
		}
	}
}

func TestInvalidGrants(t *testing.T) {
	for want, grant := range map[string]Grant{
		"unknown role":          {Role: "root", Kind: GrantLocal},
		"unknown kind":          {Role: RoleRead, Kind: "host"},
		"5 bytes":               {Role: RoleRead, Kind: GrantToken, Token: "short"},
		"already has the admin": {Role: RoleRead, Kind: GrantToken, Token: testToken},
		"api.tls.client_ca":     {Role: RoleRead, Kind: GrantCert, Name: "ops"},
	} {
		err := Access{Token: testToken, Grants: []Grant{grant}}.Check("127.0.0.1:0")
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), testToken) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}

func TestRevokedTokenEndsItsStreams(t *testing.T) {
	h := start127(t, withTokens)
	revoked, _ := raw(t, h, "/v1/events", bearer(RoleRead))
	raw(t, h, "/v1/events", bearer(RoleApp))
	if err := h.server.SetAccess(Access{Grants: append(tokenGrants()[1:], Grant{Role: RoleRead, Kind: GrantLocal})}); err != nil {
		t.Fatal(err)
	}
	eventuallyStreams(t, h, 1)
	if _, err := io.Copy(io.Discard, revoked.Body); err != nil {
		t.Errorf("the revoked stream: %v", err)
	}
	if status, _, _ := h.do(t, "GET", "/v1/info", "", bearer(RoleRead)); status != 401 {
		t.Errorf("the revoked token: %d", status)
	}
	eventuallyStreams(t, h, 1)
}

func TestNewCAAppliesToOpenConnections(t *testing.T) {
	old, next := newAuthority(t, "ca"), newAuthority(t, "ca")
	old.sign("agent", false)
	old.sign("client", false)
	next.sign("client", false)
	h := start127(t, func(cfg *ServerConfig, _ *Server) { cfg.TLS = mutualTLS(t, old, old) })
	open := &http.Transport{TLSClientConfig: old.clientTLS("client")}
	renewed := &http.Transport{TLSClientConfig: old.clientTLS("")}
	renewed.TLSClientConfig.Certificates = next.clientTLS("client").Certificates
	defer renewed.CloseIdleConnections()
	for _, step := range []struct {
		ca   *authority
		via  *http.Transport
		want int
	}{{old, open, 200}, {old, open, 200}, {next, open, 401}, {next, renewed, 200}} {
		if err := h.server.SetAccess(Access{TLS: mutualTLS(t, old, step.ca)}); err != nil {
			t.Fatal(err)
		}
		if got := statusOf(t, step.via, "GET", "https://"+h.addr+"/v1/info", "", ""); got != step.want {
			t.Fatalf("status %d, want %d", got, step.want)
		}
	}
}

func TestReloadCannotExposeTheAPI(t *testing.T) {
	h := start127(t, withTokens)
	if err := h.server.addListener(fakeListener{addr: &net.TCPAddr{IP: net.IPv4zero, Port: 7980}}); err != nil {
		t.Fatal(err)
	}
	for _, a := range []Access{{}, {Token: testToken, TLS: &tls.Config{}}} {
		if h.server.SetAccess(a) == nil {
			t.Errorf("accepted %+v", a)
		}
	}
	if status, _, _ := h.do(t, "GET", "/v1/info", "", bearer(RoleRead)); status != 200 {
		t.Errorf("a refused reload changed the rules: %d", status)
	}
}

func TestSocketModeFollowsTheRoles(t *testing.T) {
	if !hasPeerCredentials {
		t.Skip("this system has no peer credentials")
	}
	t.Chdir(t.TempDir()) // for a short path
	h := start127(t, withTokens)
	h.stop()
	ln, err := Listen(t.Context(), "unix:api.sock")
	if err != nil {
		t.Fatal(err)
	}
	h.serve(t, ln)
	owner, err := NewClient(ClientConfig{Address: "unix:api.sock"})
	if err != nil {
		t.Fatal(err)
	}
	defer owner.Close()
	for _, step := range []struct {
		grants []Grant
		mode   os.FileMode
	}{{tokenGrants(), 0o666}, {nil, 0o600}, {tokenGrants(), 0o666}} {
		if err := h.server.SetAccess(Access{Grants: step.grants}); err != nil {
			t.Fatal(err)
		}
		if _, err := owner.Reload(t.Context()); err != nil {
			t.Errorf("the server's own user: %v", err)
		}
		if info, err := os.Stat("api.sock"); err != nil || info.Mode().Perm() != step.mode {
			t.Errorf("want mode %o: %v, %v", step.mode, info.Mode(), err)
		}
		// This user connected while the socket was open to all.
		if status := statusOf(t, asPeer{h.server, 54321, nil}, "POST", "http://localhost/v1/reload", "{}", ""); status < 401 {
			t.Errorf("another user: %d", status)
		}
	}
}

func TestOpenToLocalUsers(t *testing.T) {
	h := start127(t, nil)
	h.do(t, "GET", "/healthz", "") // Serve has begun
	for _, tc := range []struct {
		access Access
		want   bool
	}{
		{Access{}, !hasSocketUsers},
		{Access{Token: testToken}, false},
		{Access{Grants: []Grant{{Role: RoleRead, Kind: GrantLocal}}}, false},
		{Access{Token: testToken, Grants: []Grant{{Role: RoleApp, Kind: GrantLocal}}}, true},
	} {
		if err := h.server.SetAccess(tc.access); err != nil || h.server.openToLocalUsers() != tc.want {
			t.Errorf("%+v: %v", tc, err)
		}
	}
}

func TestReadOnlyListener(t *testing.T) {
	h := start127(t, func(cfg *ServerConfig, _ *Server) {
		cfg.Token = testToken
		cfg.Ready, cfg.WhyNotReady = func() (bool, string) { return false, "joining" }, func() string { return "details" }
	})
	ln, err := Listen(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error)
	go func() { served <- h.server.ServeReadOnly(t.Context(), ln) }()
	t.Cleanup(func() { <-served })
	second := &harness{base: "http://" + ln.Addr().String()}
	offered := map[string]int{"/metrics": 200, "/healthz": 200, "/readyz": 503, "/check/{name}": 503, "/lead/{name}": 503}
	for _, rt := range h.server.table() {
		for _, headers := range [][]string{nil, {"Authorization: Bearer " + testToken}} {
			want, ok := offered[rt.Path]
			if !ok {
				want = 404
			}
			if status, _, body := second.do(t, rt.Method, rt.Path, "{}", headers...); status != want || strings.Contains(body, `details"`) {
				t.Errorf("%s %s: %d %s", rt.Method, rt.Path, status, body)
			}
		}
	}
}

// auditLines collects the audit lines of a logger as "message: caller request subject status".
type auditLines struct {
	mu    sync.Mutex
	lines []string
}

func (l *auditLines) Write(p []byte) (int, error) {
	var f struct {
		Part, Message, Caller, Request, Subject string
		Status, Omitted                         int
	}
	err := json.Unmarshal(p, &f)
	l.mu.Lock()
	defer l.mu.Unlock()
	if f.Part == "audit" {
		line := fmt.Sprintln(f.Message+":", f.Caller, f.Request, f.Subject, f.Status+f.Omitted)
		l.lines = append(l.lines, strings.Join(strings.Fields(line), " "))
	}
	return len(p), err
}

func (l *auditLines) take() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	lines := l.lines
	l.lines = nil
	return lines
}

func TestAudit(t *testing.T) {
	var log auditLines
	h := start127(t, func(cfg *ServerConfig, _ *Server) { cfg.Grants, cfg.Logger = tokenGrants(), zerolog.New(&log) })
	for _, tc := range []struct{ method, path, body, header, want string }{
		{"POST", "/v1/force-leave", `{"name":"n4"}`, bearer(RoleAdmin), "API change: token:admin POST /v1/force-leave n4 200"},
		{"POST", "/v1/join", `{}`, bearer(RoleAdmin), "API change returned an error: token:admin POST /v1/join 400"},
		{"POST", "/v1/services/web/drain", `{}`, bearer(RoleApp), "API change: token:app POST /v1/services/web/drain 200"},
		{"POST", "/v1/leads/vip/move", `{}`, bearer(RoleApp), "API request refused: token:app POST /v1/leads/vip/move 403"},
		{"GET", "/v1/info?token=secret", "", bearer("guess"), "API request refused: anonymous GET /v1/info 401"},
		{"GET", "/healthz", "", "Origin: null", "API request refused: anonymous GET /healthz 403"},
		{"POST", "/v1/services/web/beat", `{}`, bearer(RoleApp), ""},
		{"POST", "/v1/sessions/beat", `{}`, bearer(RoleApp), ""},
		{"GET", "/v1/members", "", bearer(RoleRead), ""},
	} {
		h.do(t, tc.method, tc.path, tc.body, tc.header)
		if got := strings.Join(log.take(), "\n"); got != tc.want {
			t.Errorf("%s %s logged %q, want %q", tc.method, tc.path, got, tc.want)
		}
	}
}

func TestAuditOfARejectedCertificate(t *testing.T) {
	ca := newAuthority(t, "ca")
	ca.sign("agent", false)
	var log auditLines
	h := start127(t, func(cfg *ServerConfig, _ *Server) { cfg.TLS, cfg.Logger = mutualTLS(t, ca, ca), zerolog.New(&log) })
	client := http.Client{Transport: &http.Transport{TLSClientConfig: ca.clientTLS("")}}
	if _, err := client.Get("https://" + h.addr + "/healthz"); err == nil {
		t.Fatal("served without a certificate")
	}
	eventually(t, "an audit line", func() bool { return slices.Contains(log.take(), "API connection refused: anonymous 0") })
}

func TestAuditRateLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log auditLines
		audit := auditLog{log: zerolog.New(&log)}
		r := httptest.NewRequest("POST", "/v1/leave", nil)
		noisy, refusal := caller{token: "noisy"}, newProblem(403, ProblemForbidden, "", "")
		for range auditRefusals + 990 {
			audit.refused(noisy, r, refusal)
		}
		if n := len(log.take()); n != auditRefusals {
			t.Errorf("%d lines", n)
		}
		audit.refused(caller{token: "quiet"}, r, refusal)
		audit.changed(&recorder{caller: noisy, status: 200}, r, RoleAdmin)
		if lines := log.take(); len(lines) != 2 {
			t.Errorf("the flood hid another caller or a change: %q", lines)
		}
		time.Sleep(auditWindow + time.Second)
		if lines := log.take(); !slices.Equal(lines, []string{"audit lines were omitted by the rate limit: noisy from 192.0.2.1 990"}) {
			t.Errorf("summary: %q", lines)
		}
		for i := range 10_000 {
			audit.refused(caller{token: fmt.Sprint(i)}, r, refusal)
		}
		audit.flush()
		if n := len(log.take()); n != auditCallers+auditRefusals+1 {
			t.Errorf("%d lines for many callers", n)
		}
	})
}
