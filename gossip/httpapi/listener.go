package httpapi

import (
	"context"
	"crypto/tls"
	"fmt"
	stdlog "log"
	"net"
	"net/http"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"heartbeat/gossip/internal/base/acceptlog"
)

// Route is a method and path with its handler.
type Route struct {
	Method, Path string
	// Handle writes the response or returns an error: see NewProblem.
	Handle func(w http.ResponseWriter, r *http.Request) error
}

// handler is what Route.Handle is.
type handler = func(w http.ResponseWriter, r *http.Request) error

// ServiceConfig configures a Service.
type ServiceConfig struct {
	// Name, TokenFile and Docs appear in error messages: the server's name, where to find its token, and the page that
	// documents its routes.
	Name, TokenFile, Docs string
	// Routes are the API, each with one method; a GET also answers HEAD.
	Routes []Route
	// Streams are the paths whose GET response is a stream. They do not support HEAD.
	Streams []string
	// Open are the paths that need no token. A path that ends in a slash includes everything below it.
	Open []string
	// Token, Hosts, TLS and Logger are those of ServerConfig.
	Token  string
	Hosts  []string
	TLS    *tls.Config
	Logger zerolog.Logger
	// Stopping is called when Serve begins to shut down, so that slow handlers can stop. Answered is called after each
	// response, with the route's pattern or "none". Both are optional and must not block.
	Stopping func()
	Answered func(route string, status int)

	grants  []Grant
	roles   map[string]Role // by "METHOD path"
	evicted func()
}

// Service serves custom routes with the same authentication, limits, error format and graceful shutdown as a node's
// API. Create it with NewService. It can be run once, on one or more listeners.
type Service struct {
	cfg     ServiceConfig
	log     zerolog.Logger
	guard   guard
	handler http.Handler
	audit   auditLog
	slots   map[Role]chan struct{} // requests in progress, by the role that their route needs

	mu    sync.Mutex // serializes changes of the policy
	addrs []net.Addr // of the listeners
}

// NewService returns a Service. It fails if the token is too short.
func NewService(cfg ServiceConfig) (*Service, error) {
	if cfg.Stopping == nil {
		cfg.Stopping = func() {}
	}
	if cfg.Answered == nil {
		cfg.Answered = func(string, int) {}
	}
	if cfg.evicted == nil {
		cfg.evicted = func() {}
	}
	s := &Service{cfg: cfg, log: cfg.Logger, guard: guard{name: cfg.Name, tokenFile: cfg.TokenFile, open: cfg.Open, loopback: onLoopback}}
	for _, h := range cfg.Hosts {
		s.guard.hosts = append(s.guard.hosts, strings.ToLower(h))
	}
	p, err := newPolicy(Access{Token: cfg.Token, Grants: cfg.grants, TLS: cfg.TLS})
	if err != nil {
		return nil, err
	}
	s.guard.policy.Store(p)
	s.audit.log = cfg.Logger
	s.slots = map[Role]chan struct{}{
		RoleRead: make(chan struct{}, maxReadRequests), RoleApp: make(chan struct{}, maxAppRequests),
	}
	s.handler = s.wrap(s.router(), nil)
	return s, nil
}

func (s *Service) router() http.Handler {
	routes := slices.Clone(s.cfg.Routes)
	for i, rt := range routes {
		if rt.Method != http.MethodGet {
			rt.Handle = onlyJSON(rt.Handle)
		} else if slices.Contains(s.cfg.Streams, rt.Path) {
			rt.Handle = notHead(rt.Handle, noSuchMethod(s.methods(s.cfg.Routes)[rt.Path]))
		}
		routes[i].Handle = s.restrict(rt, rt.Handle)
	}
	return s.mux(routes)
}

// methods lists the methods of each path.
func (s *Service) methods(routes []Route) map[string][]string {
	methods := make(map[string][]string)
	for _, rt := range routes {
		methods[rt.Path] = append(methods[rt.Path], rt.Method)
		if rt.Method == http.MethodGet && !slices.Contains(s.cfg.Streams, rt.Path) {
			methods[rt.Path] = append(methods[rt.Path], http.MethodHead)
		}
		slices.Sort(methods[rt.Path])
	}
	return methods
}

// mux also gives each path a route without a method, so that a wrong method is answered in our own form.
func (s *Service) mux(routes []Route) http.Handler {
	mux := http.NewServeMux()
	for path, allowed := range s.methods(routes) {
		mux.Handle(path, asHandler(noSuchMethod(allowed)))
	}
	for _, rt := range routes {
		mux.Handle(rt.Method+" "+rt.Path, asHandler(rt.Handle))
	}
	mux.Handle("/", asHandler(func(http.ResponseWriter, *http.Request) error { return s.noSuchRoute() }))
	return mux
}

// noSuchMethod answers for a path that has only these methods.
func noSuchMethod(allowed []string) handler {
	list := strings.Join(allowed, ", ")
	return func(w http.ResponseWriter, r *http.Request) error {
		w.Header().Set("Allow", list)
		return newProblem(http.StatusMethodNotAllowed, ProblemMethod, r.Method+" is not allowed here", "use "+list)
	}
}

// notHead hands HEAD, which the router takes for GET, to another handler.
func notHead(get, head handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if r.Method == http.MethodHead {
			return head(w, r)
		}
		return get(w, r)
	}
}

func (s *Service) noSuchRoute() *problem {
	return newProblem(http.StatusNotFound, ProblemNoSuchRoute, "the API has no such path",
		"see "+s.cfg.Docs+"; for example, "+s.cfg.Routes[0].Path)
}

func asHandler(h handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := h(w, r); err != nil {
			writeProblem(w, asProblem(err))
		}
	})
}

// ServeHTTP handles one request, for programs with their own HTTP server. It checks access as Serve does, but the
// caller is responsible for the listener's exposure and for timeouts.
func (s *Service) ServeHTTP(w http.ResponseWriter, r *http.Request) { s.handler.ServeHTTP(w, r) }

// Serve serves on the listener until ctx ends, then closes it and returns nil. Streams end at once, and other requests
// get a few seconds. No goroutine of the server remains when it returns. It rejects a listener that other hosts can
// reach unless a token or client certificates are required (see CheckExposure).
func (s *Service) Serve(ctx context.Context, ln net.Listener) error {
	return s.serve(ctx, ln, s.handler)
}

func (s *Service) serve(ctx context.Context, ln net.Listener, handler http.Handler) error {
	defer s.cfg.Stopping()
	if err := s.addListener(ln); err != nil {
		_ = ln.Close()
		return err
	}
	defer s.audit.flush()
	var conns sync.WaitGroup // one for each connection whose goroutine runs
	requests, cancelRequests := context.WithCancel(context.Background())
	defer cancelRequests()
	srv := &http.Server{
		Handler:           handler,
		ReadHeaderTimeout: headerTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeader,
		BaseContext:       func(net.Listener) context.Context { return requests },
		ConnContext:       withConn,
		ConnState:         func(_ net.Conn, state http.ConnState) { trackConn(&conns, state) },
		ErrorLog:          stdlog.New(&s.audit, "", 0),
		Protocols:         new(http.Protocols),
	}
	srv.Protocols.SetHTTP1(true) // one request a connection, so that the bound of connections bounds all work
	ln = limitConns(acceptlog.Listener{Listener: ln, Log: acceptlog.New(s.log, "the API of the "+s.cfg.Name)}, maxConns, s.cfg.evicted)
	served := make(chan error, 1)
	go func() {
		if _, unix := ln.Addr().(*net.UnixAddr); s.cfg.TLS != nil && !unix {
			srv.TLSConfig = s.tlsConfig()
			served <- srv.ServeTLS(ln, "", "")
			return
		}
		served <- srv.Serve(ln)
	}()
	select {
	case err := <-served:
		_ = srv.Close()
		cancelRequests()
		s.cfg.Stopping()
		conns.Wait()
		return fmt.Errorf("the API stopped serving on %s: %w", ln.Addr(), err)
	case <-ctx.Done():
	}
	s.cfg.Stopping()
	grace, cancel := context.WithTimeout(context.Background(), shutdownGrace)
	defer cancel()
	if err := srv.Shutdown(grace); err != nil {
		_ = srv.Close()
	}
	cancelRequests()
	<-served
	conns.Wait()
	return nil
}

// trackConn counts connections. New ones are told by the accepting goroutine,
// so none is added once that has ended; net/http itself does not wait for
// those that it closes.
func trackConn(conns *sync.WaitGroup, state http.ConnState) {
	switch state {
	case http.StateNew:
		conns.Add(1)
	case http.StateClosed, http.StateHijacked:
		conns.Done()
	}
}

func withConn(ctx context.Context, conn net.Conn) context.Context {
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	return context.WithValue(ctx, connKey{}, conn)
}

// tlsConfig follows SetAccess.
func (s *Service) tlsConfig() *tls.Config {
	cfg := s.cfg.TLS.Clone()
	cfg.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		switch p := s.guard.policy.Load(); {
		case p.tls.GetConfigForClient != nil:
			return p.tls.GetConfigForClient(hello)
		case p.reloaded:
			return p.tls, nil
		}
		return nil, nil
	}
	return cfg
}

// serverLog passes on what net/http complains about: broken handshakes and the
// like, which anyone can cause and which harm nobody.
type serverLog struct{ log zerolog.Logger }

func (l serverLog) Write(p []byte) (int, error) {
	l.log.Debug().Str("part", "api").Msg(strings.TrimSpace(string(p)))
	return len(p), nil
}

// wrap puts around the router what holds for every request: the guard, the
// bound of the body, the count, and that a bug costs one request and not the
// agent.
func (s *Service) wrap(router http.Handler, adapter *Adapter) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		begin := time.Now()
		rec := &recorder{ResponseWriter: w, conn: connOf(r), sending: r.Context()}
		if adapter != nil {
			rec.writeError = func(p Problem) { adapter.WriteError(rec, r, p) }
			rec.unauthorized = adapter.UnauthorizedStatus
		}
		rec.conn.work()
		defer rec.conn.wait()
		defer s.finish(rec, r, begin)
		rec.caller = s.guard.policy.Load().identify(r, rec.conn)
		if p := s.guard.check(r, rec.caller); p != nil {
			p = s.refuse(rec, rec.caller, r, p)
			if r.TLS != nil && rec.caller.cert == nil && s.guard.policy.Load().mutualTLS() {
				w.Header().Set("Connection", "close") // only a new handshake can bring another certificate
			}
			writeProblem(rec, p)
			return
		}
		if !cleanPath(r.URL.EscapedPath()) {
			writeProblem(rec, s.noSuchRoute())
			return
		}
		if r.Body != http.NoBody {
			r.Body = http.MaxBytesReader(rec, &slowBody{ReadCloser: r.Body, conn: rec.conn}, maxBody)
		}
		isHAProxyCheck := r.Method == http.MethodOptions && r.Proto == "HTTP/1.0" // the defaults of option httpchk
		if isHAProxyCheck && s.guard.isOpen(r.URL.Path) {
			r.Method = http.MethodGet
		}
		router.ServeHTTP(rec, r)
	})
}

// finish ends a request: it answers for a handler that panicked, counts, and
// writes the log line.
func (s *Service) finish(rec *recorder, r *http.Request, begin time.Time) {
	cause := recover()
	if cause != nil {
		s.log.Error().Str("part", "api").Str("route", routeOf(r)).Interface("panic", cause).Bytes("stack", debug.Stack()).
			Msg("an API handler panicked; the request failed, and the " + s.cfg.Name + " keeps running")
		if rec.status == 0 {
			writeProblem(rec, newProblem(http.StatusInternalServerError, ProblemInternal, "the "+s.cfg.Name+" failed to answer this request",
				"see the "+s.cfg.Name+"'s log, and report it"))
			cause = nil
		}
	}
	s.cfg.Answered(routeOf(r), rec.status)
	s.log.Debug().Str("part", "api").Str("route", routeOf(r)).Int("status", rec.status).Dur("took", time.Since(begin)).
		Str("from", r.RemoteAddr).Msg("request")
	if cause != nil {
		panic(http.ErrAbortHandler) // half an answer must not look like a whole one
	}
}

// routeOf names the route for metrics: one of the patterns, never what the
// client sent.
func routeOf(r *http.Request) string {
	if r.Pattern == "" || r.Pattern == "/" {
		return "none"
	}
	return r.Pattern
}

// recorder is the state of one request, and remembers the status of its response.
type recorder struct {
	http.ResponseWriter
	conn     *clientConn
	caller   caller
	status   int
	onStatus func() // called once the status is known; may be nil
	subject  string // see auditSubject
	// sending ends when the client closes its connection, if only for sending. See outlastHalfClose.
	sending context.Context

	slot         chan struct{} // that the request holds; see takeSlot
	writeError   func(Problem) // set for an adapter's request
	unauthorized int           // see Adapter.UnauthorizedStatus
}

// recorderOf finds the recorder behind a handler's writer.
func recorderOf(w http.ResponseWriter) *recorder {
	for {
		switch outer := w.(type) {
		case *recorder:
			return outer
		case interface{ Unwrap() http.ResponseWriter }:
			w = outer.Unwrap()
		default:
			return &recorder{} // a caller without a role
		}
	}
}

func (r *recorder) setStatus(status int) {
	if r.status != 0 {
		return
	}
	r.status = status
	if r.onStatus != nil {
		r.onStatus()
	}
	r.conn.wait() // the work is done, and the rest depends on how fast the client reads
}

func (r *recorder) WriteHeader(status int) {
	r.setStatus(status)
	r.ResponseWriter.WriteHeader(status)
}

func (r *recorder) Write(p []byte) (int, error) {
	r.setStatus(http.StatusOK)
	return r.ResponseWriter.Write(p)
}

// Unwrap lets http.ResponseController reach the connection.
func (r *recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }
