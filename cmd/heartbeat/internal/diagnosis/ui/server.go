// Package ui serves the live web page of a real cluster, for `heartbeat ui`, or of a simulated one. Agents reject
// requests from browsers, so this server is a proxy for its own page. It requires its token, and forwards only the
// reads that the page needs and, if they are enabled, a few changes.
package ui

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	_ "embed" // the page
	"encoding/base64"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"

	"heartbeat/gossip/httpapi"
)

var (
	//go:embed page.html
	markup string
	//go:embed status.js
	statusScript string
	//go:embed links.js
	linksScript string
	//go:embed incidents.js
	incidentsScript string

	page = sync.OnceValue(func() string {
		return strings.Replace(markup, "// status.js\n", statusScript+linksScript+incidentsScript, 1)
	})
)

// asked are the only routes of the agents' API that the page may use.
var asked = []string{
	"/v1/info", "/v1/members", "/v1/status", "/v1/events", "/v1/history", "/v1/why/{name}", "/v1/partitions", "/v1/truth",
	"/v1/links",
}

// Agent is what the page asks: an httpapi.Client, or a node of a simulation, which
// answers /v1/truth as well.
type Agent interface {
	Address() string
	Get(ctx context.Context, path string, query url.Values, header http.Header) (*http.Response, error)
}

// Server shows what some agents say to one browser. It is made by New.
type Server struct {
	agents  []Agent
	changes bool // whether the page may change anything
	token   string
	routes  *http.ServeMux

	entered sync.Once
	// Entered, when not nil, is called once, with the first request that has the
	// token.
	Entered func()
	// Simulated says that the agents are nodes of a simulation.
	Simulated bool
	// Replicas, when not nil, returns further agents whose views count toward naming a partition. It is called for each
	// finding, because they come and go. The server closes them.
	Replicas func(context.Context) []*httpapi.Client
}

// New makes a server with a fresh token. The page begins with what the first
// agent says; there must be one. With changes the page may force failed members
// out and change the agents' tags; only an httpapi.Client can.
func New[A Agent](agents []A, changes bool) *Server {
	s := &Server{changes: changes, token: rand.Text(), routes: http.NewServeMux()}
	for _, agent := range agents {
		s.agents = append(s.agents, agent)
	}
	s.routes.HandleFunc("GET /{$}", servePage)
	s.routes.HandleFunc("GET /agents", s.members(s.listAgents))
	s.routes.HandleFunc("GET /partition", s.members(s.diagnose))
	for _, route := range asked {
		s.routes.HandleFunc("GET /agents/{agent}"+route, s.members(s.pass))
	}
	s.routes.HandleFunc("POST /agents/{agent}/v1/force-leave", s.members(change(s, func(ctx context.Context, agent *httpapi.Client, of httpapi.ForceLeaveRequest) error {
		return agent.ForceLeave(ctx, of.Name, of.Prune)
	})))
	s.routes.HandleFunc("POST /agents/{agent}/v1/tags", s.members(change(s, func(ctx context.Context, agent *httpapi.Client, to httpapi.TagsRequest) error {
		_, err := agent.UpdateTags(ctx, to.Set, to.Remove)
		return err
	})))
	return s
}

// Address is where the page is, with the token: behind the #, so that the browser
// keeps it to itself.
func (s *Server) Address(ln net.Listener) string {
	host, port, _ := net.SplitHostPort(ln.Addr().String())
	if net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	return "http://" + net.JoinHostPort(host, port) + "/#token=" + s.token
}

// Serve answers on a listener until ctx ends, and closes it.
func (s *Server) Serve(ctx context.Context, ln net.Listener) error {
	server := &http.Server{Handler: s, ReadHeaderTimeout: 5 * time.Second, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 16 << 10}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() }) // the streams would never end
	defer stop()
	if err := server.Serve(ln); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Cache-Control", "no-store")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'")
	switch origin := r.Header.Get("Origin"); {
	case !loopback(r.Host):
		// Another name that resolves to 127.0.0.1 would make any page one of ours (DNS rebinding).
		http.Error(w, "the page is served only at 127.0.0.1 or localhost", http.StatusForbidden)
	case origin != "" && origin != "http://"+r.Host:
		http.Error(w, "cross-origin requests are not allowed", http.StatusForbidden)
	case r.Method != http.MethodGet && (r.Method != http.MethodPost || !s.changes):
		h.Set("Allow", http.MethodGet)
		http.Error(w, "the page is read-only; start it with `heartbeat ui --allow-changes`", http.StatusMethodNotAllowed)
	case r.Method == http.MethodPost && origin == "":
		http.Error(w, "changes are accepted only from the page", http.StatusForbidden)
	case path.Clean(r.URL.EscapedPath()) != r.URL.EscapedPath():
		http.NotFound(w, r) // the router would redirect
	default:
		s.routes.ServeHTTP(w, r)
	}
}

// loopback tells whether a Host header names this machine to itself. Any port
// will do: the way here may lead through `ssh -L`.
func loopback(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	ip, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return host == "localhost" || err == nil && ip.IsLoopback()
}

// members lets in who has the token, and no other page.
func (s *Server) members(next http.HandlerFunc) http.HandlerFunc {
	want := sha256.Sum256([]byte("Bearer " + s.token))
	return func(w http.ResponseWriter, r *http.Request) {
		given := sha256.Sum256([]byte(r.Header.Get("Authorization")))
		if site := r.Header.Get("Sec-Fetch-Site"); site != "" && site != "same-origin" {
			http.Error(w, "cross-origin requests are not allowed", http.StatusForbidden)
			return
		}
		if subtle.ConstantTimeCompare(given[:], want[:]) != 1 {
			http.Error(w, "open the URL that heartbeat ui printed", http.StatusUnauthorized)
			return
		}
		s.entered.Do(func() {
			if s.Entered != nil {
				s.Entered()
			}
		})
		next(w, r)
	}
}

// policy allows the page's own script and style by their hashes, and nothing else.
func policy() string {
	return "default-src 'none'; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'" +
		"; script-src " + hashOf("script") + "; style-src " + hashOf("style")
}

func hashOf(tag string) string {
	_, rest, _ := strings.Cut(page(), "<"+tag+">")
	inner, _, _ := strings.Cut(rest, "</"+tag+">")
	sum := sha256.Sum256([]byte(inner))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}

// servePage needs no token, for the page holds nothing but itself.
func servePage(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Security-Policy", policy())
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	_, _ = io.WriteString(w, page()) // the browser may have gone
}

func (s *Server) listAgents(w http.ResponseWriter, _ *http.Request) {
	addresses := make([]string, len(s.agents))
	for i, a := range s.agents {
		addresses[i] = a.Address()
	}
	httpapi.WriteJSON(w, map[string]any{"agents": addresses, "changes": s.changes, "simulated": s.Simulated})
}

// agent is the one that the path names. Without one the request has been answered.
func (s *Server) agent(w http.ResponseWriter, r *http.Request) Agent {
	i, err := strconv.Atoi(r.PathValue("agent"))
	if err != nil || i < 0 || i >= len(s.agents) {
		http.NotFound(w, r)
		return nil
	}
	return s.agents[i]
}

// change answers a request for a change, whose parameters are the body, in JSON.
// What goes wrong is told in words for the user.
func change[P any](s *Server, do func(context.Context, *httpapi.Client, P) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		agent, ok := s.agent(w, r).(*httpapi.Client)
		if !ok {
			return
		}
		var parameters P
		if err := httpapi.ReadBody(r, &parameters, "docs/reference/api.md"); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		if err := do(r.Context(), agent, parameters); err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	}
}

// pass hands a question on to an agent and its answer back, piece by piece.
// Of the headers only those pass that the page needs: agents refuse what
// browsers add.
func (s *Server) pass(w http.ResponseWriter, r *http.Request) {
	agent := s.agent(w, r)
	if agent == nil {
		return
	}
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		http.Error(w, "the query cannot be parsed", http.StatusBadRequest)
		return
	}
	header := make(http.Header)
	for _, name := range []string{"Accept", "If-None-Match"} {
		if v := r.Header.Get(name); v != "" {
			header.Set(name, v)
		}
	}
	_, route, _ := strings.Cut(r.URL.EscapedPath(), "/v1/") // the router has seen that it is one of those asked
	answer, err := agent.Get(r.Context(), "/v1/"+route, query, header)
	if err != nil {
		// No failure, for the browser would note it in its console each time, and an
		// agent that is down is what the page is there to show.
		w.WriteHeader(http.StatusNoContent)
		return
	}
	defer answer.Body.Close()
	stopping := answer.StatusCode == http.StatusConflict || answer.StatusCode == http.StatusServiceUnavailable
	if (route == "status" || route == "links") && stopping { // the page polls it, so it also meets an agent that is shutting down
		w.WriteHeader(http.StatusNoContent)
		return
	}
	for _, name := range []string{"Content-Type", "ETag"} {
		if v := answer.Header.Get(name); v != "" {
			w.Header().Set(name, v)
		}
	}
	status := answer.StatusCode
	if status == http.StatusUnauthorized { // it is this process that the agent does not know, not the page
		status = http.StatusBadGateway
	}
	w.WriteHeader(status)
	flushed := http.NewResponseController(w)
	for piece := make([]byte, 32<<10); ; {
		n, err := answer.Body.Read(piece)
		if n > 0 {
			if _, err := w.Write(piece[:n]); err != nil || flushed.Flush() != nil {
				return
			}
		}
		if err != nil {
			return
		}
	}
}
