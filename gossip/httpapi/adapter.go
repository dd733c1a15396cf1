package httpapi

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"heartbeat/gossip"
)

// Adapter is another product's HTTP API. A Server serves it with its own roles, TLS, audit log and limits.
type Adapter struct {
	// Routes take any Content-Type, so a change must use a method that browsers preflight, such as PUT.
	Routes []AdapterRoute
	// Token returns the token of a request, or "". It replaces the Authorization header.
	Token func(*http.Request) string
	// WriteError writes every error response, including those for refused requests and unknown paths.
	WriteError func(http.ResponseWriter, *http.Request, Problem)
	// UnauthorizedStatus, if set, replaces 401 in responses and in the audit log.
	UnauthorizedStatus int
}

// AdapterRoute is a route and the role that it needs.
type AdapterRoute struct {
	Route
	Role Role
	// Audited routes get a line in the audit log.
	Audited bool
}

// ServeAdapter is like Serve, but it serves the adapter's routes. SetAccess applies to this listener too.
func (s *Server) ServeAdapter(ctx context.Context, ln net.Listener, a Adapter) error {
	var routes []Route
	for _, rt := range a.Routes {
		routes = append(routes, Route{rt.Method, rt.Path, s.require(rt.Role, false, rt.Audited, rt.Handle)})
	}
	handler := s.wrap(s.mux(routes), &a)
	return s.serve(ctx, ln, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if token := a.Token(r); token != "" {
			r.Header.Set("Authorization", "Bearer "+token)
		} else {
			r.Header.Del("Authorization")
		}
		a.escapeRest(r.URL)
		handler.ServeHTTP(w, r)
	}))
}

// escapeRest makes one segment of a final wildcard's value, such as a//b or a/../b, that the router would otherwise
// refuse. Other products' clients do not escape the slashes of an ID.
func (a Adapter) escapeRest(u *url.URL) {
	if cleanPath(u.EscapedPath()) {
		return
	}
	for _, rt := range a.Routes {
		prefix, _, _ := strings.Cut(rt.Path, "{")
		if rest, ok := strings.CutPrefix(u.Path, prefix); ok && strings.HasSuffix(rt.Path, "...}") {
			u.RawPath = prefix + url.PathEscape(rest)
			return
		}
	}
}

// AuditSubject adds to the audit line of a change what its path does not say. It must not contain a secret.
func (s *Server) AuditSubject(w http.ResponseWriter, subject string) { auditSubject(w, "%s", subject) }

// Block holds a long poll until changed is closed or the wait is over. Like a stream, it then counts against its own
// limit, and not against those of connections and read requests. It fails at that limit, when the server stops, and
// when a reload takes away the caller's access.
func (s *Server) Block(w http.ResponseWriter, r *http.Request, changed <-chan struct{}, wait time.Duration) error {
	rec := recorderOf(w)
	class := streamClass{streamBlocking, rec.caller.role}
	if !s.streams.take(class, maxBlocking) {
		return newProblem(http.StatusServiceUnavailable, ProblemTooManyStreams,
			fmt.Sprintf("callers with the %s role have %d blocking queries, which is the limit", class.role, maxBlocking),
			"send some of them to another agent")
	}
	defer s.streams.release(class)
	rc := http.NewResponseController(w)
	if err := rc.SetReadDeadline(time.Time{}); err != nil { // the server's would cancel the request
		return err
	}
	// This fails only for a closed connection, which the write then reports.
	defer func() { _ = rc.SetWriteDeadline(time.Now().Add(writeTimeout)) }()
	rec.freeSlot()
	rec.conn.setCounted(false)
	defer rec.conn.setCounted(true)
	gauge := s.metrics.streams.WithLabelValues(streamBlocking)
	gauge.Inc()
	defer gauge.Dec()

	timer := time.NewTimer(wait)
	defer timer.Stop()
	for over := false; ; {
		p := s.guard.policy.Load()
		if c := p.identify(r, rec.conn); !c.role.includes(RoleRead) {
			return s.refuse(rec, c, r, s.guard.refusal(c, RoleRead))
		}
		if over {
			return nil
		}
		select {
		case <-p.replaced:
		case <-changed:
			over = true
		case <-timer.C:
			over = true
		case <-s.stopping.Done():
			return gossip.ErrClosed
		case <-rec.sending.Done():
			return rec.sending.Err()
		}
	}
}

const streamBlocking = "blocking"
