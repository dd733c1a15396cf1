package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime"
	"net"
	"net/http"
	"net/url"
	"reflect"
	"strings"
	"time"
)

const (
	// defaultTimeout bounds a call that is answered from memory.
	defaultTimeout = 10 * time.Second
	// slowTimeout bounds a call that waits for other nodes (join, leave).
	// Above the server's own bound, so that its answer arrives.
	slowTimeout = maxSlowRequest + 5*time.Second
	// maxAnswer bounds what the client reads: about 100,000 members.
	maxAnswer = 64 << 20
)

// ClientConfig says where an agent is and how to talk to it.
type ClientConfig struct {
	// Address is host:port, http://host:port, https://host:port or
	// unix:/path/of/socket.
	Address string
	// Token is sent as a bearer token; empty sends none.
	Token string
	// TLS, when not nil, makes host:port mean https.
	TLS *tls.Config
	// Name names the server in error messages. The default is "the agent".
	Name string
	// Timeout bounds each call other than a stream. The default is 10 seconds. Calls that wait for other nodes, such as
	// Join and Leave, get at least 65 seconds.
	Timeout time.Duration
	// Socket is the path of a Unix socket that each connection tries before Address. Empty: none.
	Socket string
	// Verifier, unless nil, checks each new connection. It is not used for HTTPS, where the certificate identifies the
	// agent.
	Verifier ConnVerifier
	// Dialer opens the connections, for example on a simulated network. The default is a net.Dialer.
	Dialer Dialer
}

// Dialer opens connections as net.Dialer does.
type Dialer interface {
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// ConnVerifier decides whether the agent is at the other end of a connection.
type ConnVerifier interface {
	// Verify is called before anything is sent, with the socket path or host:port that was dialed. If it returns an
	// error, the agent is not reachable.
	Verify(ctx context.Context, address string, conn net.Conn) error
}

// Client talks to one agent. It is safe for concurrent use. It uses no proxy
// and follows no redirect, either of which could carry the token elsewhere.
type Client struct {
	name    string // for messages
	address string // as given, for messages
	base    string
	token   string
	timeout time.Duration
	http    *http.Client
}

// NewClient checks the configuration; it does not connect yet.
func NewClient(cfg ClientConfig) (*Client, error) {
	transport := &http.Transport{
		TLSClientConfig:       cfg.TLS,
		MaxIdleConnsPerHost:   4,
		IdleConnTimeout:       30 * time.Second,
		ResponseHeaderTimeout: slowTimeout,
	}
	base, socket, err := parseAddress(cfg.Address, cfg.TLS != nil)
	if err != nil {
		return nil, err
	}
	if strings.HasPrefix(base, "https:") {
		cfg.Verifier = nil
	}
	if cfg.Dialer == nil {
		cfg.Dialer = new(net.Dialer)
	}
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		if socket != "" {
			return cfg.dial(ctx, "unix", socket)
		}
		if cfg.Socket != "" {
			if conn, err := cfg.dial(ctx, "unix", cfg.Socket); err == nil {
				return conn, nil
			}
		}
		return cfg.dial(ctx, network, address)
	}
	if strings.ContainsFunc(cfg.Token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return nil, errors.New("the token contains a space or a character that is not ASCII")
	}
	timeout := cfg.Timeout
	if timeout <= 0 {
		timeout = defaultTimeout
	}
	return &Client{
		name: cmp.Or(cfg.Name, "the agent"), address: cfg.Address, base: base, token: cfg.Token, timeout: timeout,
		http: &http.Client{
			Transport:     transport,
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}, nil
}

// Address is the address that the client was made with.
func (c *Client) Address() string { return c.address }

// Close closes idle connections. The client stays usable.
func (c *Client) Close() { c.http.CloseIdleConnections() }

func (cfg *ClientConfig) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := cfg.Dialer.DialContext(ctx, network, address)
	if err != nil || cfg.Verifier == nil {
		return conn, err
	}
	if err := cfg.Verifier.Verify(ctx, address, conn); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

// parseAddress returns the base URL of an agent's address and, for a Unix socket, its path.
func parseAddress(address string, secure bool) (base, socket string, err error) {
	if path, ok := strings.CutPrefix(address, "unix:"); ok {
		if path == "" {
			return "", "", fmt.Errorf("address %q lacks the socket's path, as in unix:/run/heartbeat/agent.sock", address)
		}
		return "http://localhost", path, nil
	}
	full := address
	if !strings.Contains(address, "://") {
		full = "http://" + address
		if secure {
			full = "https://" + address
		}
	}
	u, err := url.Parse(full)
	if err != nil || u.Host == "" || u.Hostname() == "" || (u.Scheme != "http" && u.Scheme != "https") {
		return "", "", fmt.Errorf("address %q is not an agent's address: use host:port, [v6]:port, http(s)://host:port or unix:/path", address)
	}
	if u.User != nil || u.RawQuery != "" || u.Fragment != "" || strings.Trim(u.Path, "/") != "" {
		return "", "", fmt.Errorf("address %q must contain only a scheme, a host and a port", address)
	}
	if u.Port() == "" && full != address {
		return "", "", fmt.Errorf("address %q lacks a port, as in %s:7980", address, address)
	}
	return u.Scheme + "://" + u.Host, "", nil
}

// Call sends a request to a custom API (see Service), with in as its body unless in is nil, and decodes the response
// into out. A timeout of 0 means the client's.
func (c *Client) Call(ctx context.Context, timeout time.Duration, method, path string, in, out any) error {
	return c.call(ctx, cmp.Or(timeout, c.timeout), method, path, nil, in, out)
}

// Get returns the agent's raw response to a GET, whatever its status, for use by proxies. path must already be escaped.
// The caller must close the body, and only ctx bounds the time to read it.
func (c *Client) Get(ctx context.Context, path string, query url.Values, header http.Header) (*http.Response, error) {
	resp, err := c.send(ctx, http.MethodGet, path, query, nil, header)
	if err != nil {
		return nil, c.transportError(ctx, err)
	}
	return resp, nil
}

// call makes one request and decodes its answer into out.
func (c *Client) call(ctx context.Context, timeout time.Duration, method, path string, query url.Values, in, out any) error {
	if field, bad := notText(reflect.ValueOf(in)); bad {
		// The answer that the agent would give, if it could be told.
		return &APIError{Status: http.StatusBadRequest, Type: ProblemBadRequest, Title: "invalid request",
			Detail: field + " is not UTF-8 text", Hint: "write it in UTF-8"}
	}
	return c.exchange(ctx, timeout, method, path, query, in, out, c.checkStatus)
}

// check reads a route for load balancers, whose response has the same form for yes (200) and no (503).
func (c *Client) check(ctx context.Context, path string, out any) error {
	return c.exchange(ctx, c.timeout, http.MethodGet, path, nil, nil, out, func(resp *http.Response) error {
		if resp.StatusCode == http.StatusServiceUnavailable && mediaType(resp.Header) == typeJSON {
			return nil
		}
		return c.checkStatus(resp)
	})
}

// rawBody receives a response that is not JSON.
type rawBody []byte

// exchange makes one request and, unless status returns an error, reads the whole response into out.
func (c *Client) exchange(ctx context.Context, timeout time.Duration, method, path string, query url.Values,
	in, out any, status func(*http.Response) error) error {
	callCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	resp, err := c.send(callCtx, method, path, query, in, nil)
	if err != nil {
		return c.transportError(ctx, err)
	}
	defer resp.Body.Close()
	if err := status(resp); err != nil {
		return err
	}
	data, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer+1))
	if err != nil {
		return c.transportError(ctx, err)
	}
	if len(data) > maxAnswer {
		return fmt.Errorf("the response of %s at %s is larger than %d bytes", c.name, c.address, maxAnswer)
	}
	if raw, ok := out.(*rawBody); ok {
		*raw = data
	} else if err := json.Unmarshal(data, out); err != nil {
		return fmt.Errorf("%s at %s sent an unreadable response to %s %s (another version?): %w",
			c.name, c.address, resp.Request.Method, resp.Request.URL.Path, err)
	}
	return nil
}

// pathSegment escapes a name for a URL. "." and ".." would otherwise be read as relative paths.
func pathSegment(name string) string {
	if name == "." || name == ".." {
		return strings.Repeat("%2E", len(name))
	}
	return url.PathEscape(name)
}

// send makes a request; its error is the transport's.
func (c *Client) send(ctx context.Context, method, path string, query url.Values, in any, header http.Header) (*http.Response, error) {
	var body io.Reader
	if in != nil {
		data, err := json.Marshal(in)
		if err != nil {
			return nil, fmt.Errorf("cannot encode the request: %w", err)
		}
		body = bytes.NewReader(data)
	}
	target := c.base + path
	if len(query) > 0 {
		target += "?" + query.Encode()
	}
	req, err := http.NewRequestWithContext(ctx, method, target, body)
	if err != nil {
		return nil, fmt.Errorf("cannot build the request: %w", err)
	}
	maps.Copy(req.Header, header)
	if in != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	return c.http.Do(req)
}

// checkStatus turns every answer but 200 into an *APIError.
func (c *Client) checkStatus(resp *http.Response) error {
	if resp.StatusCode == http.StatusOK {
		return nil
	}
	data, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<20)) // a torn problem is reported by its status below
	var p Problem
	if mediaType(resp.Header) == typeProblem && json.Unmarshal(data, &p) == nil && p.Title != "" {
		return &APIError{Status: resp.StatusCode, Type: p.Type, Title: p.Title, Detail: p.Detail, Hint: p.Hint, Failed: p.Failed}
	}
	if bytes.Contains(data, []byte("HTTP request to an HTTPS server")) { // from net/http, before any handler
		return &APIError{
			Status: resp.StatusCode,
			Title:  strings.ToLower(http.StatusText(resp.StatusCode)),
			Detail: "the server at " + c.address + " requires HTTPS",
			Hint:   "begin the address with https://, or pass the CA of its certificate with --tls-ca FILE",
		}
	}
	return &APIError{
		Status: resp.StatusCode,
		Title:  strings.ToLower(http.StatusText(resp.StatusCode)),
		Detail: "what answers at " + c.address + " is not a heartbeat API",
		Hint:   "check the address; it is the one of " + c.name + "'s API, not of gossip",
	}
}

// mediaType is the content type without its parameters, or "".
func mediaType(h http.Header) string {
	kind, _, err := mime.ParseMediaType(h.Get("Content-Type"))
	if err != nil {
		return ""
	}
	return kind
}

// transportError says that no whole answer came. The caller's own cancelling
// is told as such.
func (c *Client) transportError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if ue, ok := errors.AsType[*url.Error](err); ok {
		err = ue.Err
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = errors.New("no response in time")
	}
	return fmt.Errorf("%s is %w at %s: %w", c.name, ErrNotReachable, c.address, err)
}

// ErrNotReachable means that the connection to the agent failed, or broke before the response was complete.
var ErrNotReachable = errors.New("not reachable")

// ErrNotAuthorised matches an APIError with status 401 or 403.
var ErrNotAuthorised = errors.New("not authorised")

// ErrNoSuchMember matches an APIError for an unknown member.
var ErrNoSuchMember = errors.New("no such member")

// ErrNoSuchService matches an APIError for an unknown service.
var ErrNoSuchService = errors.New("no such service")

// APIError is an error response from the agent.
type APIError struct {
	// Status is the HTTP status code.
	Status int
	// Type is one of the Problem constants; empty if the response did not come from an agent.
	Type string
	// Title, Detail and Hint are for people: what it is, what exactly went
	// wrong, what to do next. Detail and Hint may be empty.
	Title, Detail, Hint string
	// Failed are the seeds, when a join failed.
	Failed []SeedFailure
}

// Error returns Detail, or Title if there is none. It omits Hint.
func (e *APIError) Error() string {
	return cmp.Or(e.Detail, e.Title)
}

// Is makes errors.Is work with ErrNotAuthorised, ErrNoSuchMember and
// ErrNoSuchService.
func (e *APIError) Is(target error) bool {
	switch target {
	case ErrNotAuthorised:
		return e.Status == http.StatusUnauthorized || e.Status == http.StatusForbidden
	case ErrNoSuchMember:
		return e.Type == ProblemNoSuchMember
	case ErrNoSuchService:
		return e.Type == ProblemNoSuchService
	}
	return false
}
