// Package check runs a health check once. A run ends within its timeout and leaves no process or connection behind.
package check

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"time"

	"heartbeat/cmd/heartbeat/internal/base/plaintext"
	"heartbeat/cmd/heartbeat/internal/discovery/services/health"
)

// Check is the definition of a health check. Exactly one field of the first group selects its kind.
type Check struct {
	HTTP string        `json:"http,omitempty"` // a URL
	TCP  string        `json:"tcp,omitempty"`  // host:port
	GRPC string        `json:"grpc,omitempty"` // host:port[/service]
	Run  []string      `json:"run,omitempty"`  // a program and its arguments; exit code 0 passes, 1 warns
	TTL  time.Duration `json:"ttl,omitempty"`

	Strict bool `json:"strict,omitempty"` // exit code 1 fails as well

	Method  string            `json:"method,omitempty"`
	Body    string            `json:"body,omitempty"`
	Headers map[string]string `json:"headers,omitempty"`
	Status  []int             `json:"status,omitempty"` // empty: 2xx

	FollowRedirects bool `json:"follow_redirects,omitempty"`
	// MayReach is set for a run, and says where a redirect may lead besides the check's own host.
	MayReach func(netip.Addr) bool `json:"-"`

	TLS           bool   `json:"tls,omitempty"`
	TLSVerify     bool   `json:"tls_verify,omitempty"`
	TLSServerName string `json:"tls_server_name,omitempty"`
	TLSCA         string `json:"tls_ca,omitempty"`
	// TLSAllowExpired accepts a certificate outside its validity period.
	TLSAllowExpired bool `json:"tls_allow_expired,omitempty"`

	Every   time.Duration `json:"every"`   // 0 for a check that is not scheduled
	Timeout time.Duration `json:"timeout"` // a run that outlasts Every delays the next one

	// Pass and Fail replace the instance's thresholds unless they are 0. Fail also counts refused connections.
	Pass int `json:"pass,omitempty"`
	Fail int `json:"fail,omitempty"`

	// StandIn marks the check that the agent adds while it advertises a stand-in address. It is "tcp" or "udp".
	StandIn string `json:"-"`

	Consul Origin `json:"consul,omitzero"`
}

// Origin is what Consul's API knows about a check that was registered through it. It does not affect a run.
type Origin struct {
	ID          string        `json:"id,omitempty"`
	Name        string        `json:"name,omitempty"`
	RemoveAfter time.Duration `json:"remove_after,omitempty"`
	Separate    bool          `json:"separate,omitempty"` // it was added after the instance
}

// Type is the kind of the check, in Consul's words.
func (c Check) Type() string {
	if len(c.Run) > 0 {
		return "script"
	}
	return c.Name()
}

// Name labels the check in reasons and metrics: its kind, or the name of its program.
func (c Check) Name() string { return c.kinds()[0].describe().name }

// Host returns the host that the check connects to, or "".
func (c Check) Host() string { return c.kinds()[0].describe().host }

// Look makes one run of the check. It takes no longer than Timeout, but for a program
// that the system cannot end, such as one that waits for a dead disk.
func (c Check) Look(ctx context.Context) health.Outcome {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	return c.kinds()[0].probe(ctx)
}

func networkTraits(name, host, options string, secure bool) traits {
	if secure {
		options += " tls_verify tls_server_name tls_ca tls_allow_expired"
	}
	return traits{name: name, host: host, options: "every timeout pass fail " + options, every: 2 * time.Second, timeout: time.Second}
}

// DialTCP opens the connections of TCP checks. Package agentsim replaces it.
var DialTCP = new(net.Dialer).DialContext

type tcpCheck struct{ *Check }

func (c tcpCheck) describe() traits {
	host, _, _ := net.SplitHostPort(c.TCP)
	return networkTraits("tcp", host, "", false)
}

func (c tcpCheck) probe(ctx context.Context) health.Outcome {
	conn, err := DialTCP(ctx, "tcp", c.TCP)
	if err != nil {
		return c.unreached(ctx, err)
	}
	_ = conn.Close() // nothing was sent
	return health.Outcome{Text: "connected"}
}

// unreached says why there was no answer, without the address: it may hold a secret.
func (c Check) unreached(ctx context.Context, err error) health.Outcome {
	var errno syscall.Errno
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return health.Outcome{Grade: health.Failing, Certain: c.Fail == 0, Text: "connection refused"}
	case errors.As(err, &errno) && exhausted(err, errno):
		return health.Outcome{Grade: health.Failing, Local: true, Text: errno.Error()}
	case ctx.Err() != nil, errors.Is(err, context.DeadlineExceeded):
		return failed("no response within %v", c.Timeout)
	case errors.As(err, &errno):
		return failed("%v", errno)
	}
	found := failed("%s", classify(err))
	for inner := errors.Unwrap(err); inner != nil; inner = errors.Unwrap(err) {
		err = inner
	}
	found.Detail = c.detail(err.Error())
	return found
}

// classify names the kind of an error. Its own text may quote the server's response, a redirect or a certificate.
func classify(err error) string {
	for _, own := range []error{errRedirectLoop, errRedirectAway, errExpired, errNotYetValid} {
		if errors.Is(err, own) {
			return own.Error()
		}
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return "the certificate failed verification"
	}
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return "cannot resolve the host name"
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return "the server closed the connection"
	}
	return "no valid response"
}

// maxDetail bounds the output that the agent keeps of each check.
const maxDetail = 4 << 10

// detail returns the end of a text, which is where a script's error is, as plain text without known credentials.
func (c Check) detail(text string) string {
	if len(text) > maxDetail {
		text = text[len(text)-maxDetail:]
		if _, whole, found := strings.Cut(strings.TrimSpace(text), "\n"); found {
			text = whole
		}
	}
	if text = strings.TrimSpace(text); text == "" {
		return ""
	}
	return plaintext.CleanLines(strings.ToValidUTF8(c.redact(text), "\ufffd"))
}

// exhausted reports whether the agent has run out of descriptors, ports, memory or processes.
func exhausted(err error, errno syscall.Errno) bool {
	switch errno {
	case syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM, syscall.EAGAIN:
		return true
	case syscall.EADDRNOTAVAIL: // for IPv6, it also means that the host has no such address
		if dial, ok := errors.AsType[*net.OpError](err); ok {
			to, ok := dial.Addr.(*net.TCPAddr)
			return ok && to.IP.To4() != nil
		}
	}
	return false
}

func failed(format string, args ...any) health.Outcome {
	return health.Outcome{Grade: health.Failing, Text: plaintext.Clean(fmt.Sprintf(format, args...))}
}
