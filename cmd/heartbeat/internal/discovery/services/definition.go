package services

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"heartbeat/cmd/heartbeat/internal/discovery/services/check"
	"heartbeat/gossip"
	"heartbeat/gossip/usertext/setting"
)

// Definition is what the owner of a service says about it. It is not changed once it
// was read.
type Definition struct {
	Name     string            `json:"name"`
	ID       string            `json:"id,omitempty"`       // empty: the name
	Host     string            `json:"host,omitempty"`     // instead of Address
	Protocol string            `json:"protocol,omitempty"` // empty: TCP
	Address  netip.Addr        `json:"address,omitzero"`   // zero: the node's
	Port     int               `json:"port,omitempty"`     // 0: none
	Weight   int               `json:"weight"`
	Tags     map[string]string `json:"tags,omitempty"`
	Checks   []check.Check     `json:"checks,omitempty"`
	Pass     int               `json:"pass"`
	Fail     int               `json:"fail"`
	// None says who is listed when no instance passes: all or empty.
	None string `json:"none"`
	// RemoveAfter is how long the instance may fail before it is removed; 0: forever.
	RemoveAfter time.Duration `json:"remove_after,omitempty"`
	// MinHealthy is as in gossip.Service.
	MinHealthy int `json:"min_healthy,omitempty"`
}

// MaxChecks bounds what one service may cost its machine.
const MaxChecks = 16

// fields are what a definition has beside its tags and checks.
var fields = []setting.Of[Definition]{
	{Key: "name", Kind: "string", Field: func(d *Definition) any { return (*name)(&d.Name) }},
	{Key: "address", Kind: "string", Field: func(d *Definition) any { return address{d} }},
	{Key: "id", Kind: "string", Field: func(d *Definition) any { return &d.ID }},
	{Key: "protocol", Kind: "choice", Bounds: "tcp or udp", Field: func(d *Definition) any { return &d.Protocol }},
	{Key: "remove_after", Kind: "duration", Bounds: "1s to 9600h", Field: func(d *Definition) any { return &d.RemoveAfter }},
	{Key: "port", Kind: "int", Bounds: "0 to 65535", Default: "0", Field: func(d *Definition) any { return &d.Port }},
	{Key: "weight", Kind: "int", Bounds: "0 to 255", Default: "100", Field: func(d *Definition) any { return &d.Weight }},
	{Key: "pass", Kind: "int", Bounds: "1 to 64", Default: "2", Field: func(d *Definition) any { return &d.Pass }},
	{Key: "fail", Kind: "int", Bounds: "1 to 64", Default: "3", Field: func(d *Definition) any { return &d.Fail }},
	{Key: "min_healthy", Kind: "int", Bounds: "0 to 65535", Default: "0", Field: func(d *Definition) any { return &d.MinHealthy }},
	{Key: "none", Kind: "choice", Bounds: "all or empty", Default: "empty", Field: func(d *Definition) any { return &d.None }},
}

// checkFields are the scalar fields of a check.
var checkFields = []setting.Of[check.Check]{
	{Key: "http", Kind: "string", Field: func(c *check.Check) any { return (*httpURL)(&c.HTTP) }},
	{Key: "tcp", Kind: "string", Field: func(c *check.Check) any { return (*hostPort)(&c.TCP) }},
	{Key: "grpc", Kind: "string", Field: func(c *check.Check) any { return (*grpcTarget)(&c.GRPC) }},
	{Key: "ttl", Kind: "duration", Bounds: "1s to 9600h", Field: func(c *check.Check) any { return &c.TTL }},
	{Key: "method", Kind: "choice", Bounds: "GET, HEAD, OPTIONS or POST", Field: func(c *check.Check) any { return &c.Method }},
	{Key: "body", Kind: "string", Field: func(c *check.Check) any { return &c.Body }},
	{Key: "tls", Kind: "bool", Field: func(c *check.Check) any { return &c.TLS }},
	{Key: "tls_verify", Kind: "bool", Field: func(c *check.Check) any { return &c.TLSVerify }},
	{Key: "tls_server_name", Kind: "string", Field: func(c *check.Check) any { return &c.TLSServerName }},
	{Key: "tls_ca", Kind: "string", Field: func(c *check.Check) any { return &c.TLSCA }},
	{Key: "tls_allow_expired", Kind: "bool", Field: func(c *check.Check) any { return &c.TLSAllowExpired }},
	{Key: "strict", Kind: "bool", Field: func(c *check.Check) any { return &c.Strict }},
	{Key: "follow_redirects", Kind: "bool", Field: func(c *check.Check) any { return &c.FollowRedirects }},
	{Key: "pass", Kind: "int", Bounds: "1 to 64", Field: func(c *check.Check) any { return &c.Pass }},
	{Key: "fail", Kind: "int", Bounds: "1 to 64", Field: func(c *check.Check) any { return &c.Fail }},
	{Key: "every", Kind: "duration", Bounds: "100ms to 24h", Field: func(c *check.Check) any { return &c.Every }},
	{Key: "timeout", Kind: "duration", Bounds: "10ms to 1h", Field: func(c *check.Check) any { return &c.Timeout }},
}

// newDefinition returns one with the defaults.
func newDefinition() Definition {
	var d Definition
	for _, f := range fields {
		f.Reset(&d, "")
	}
	return d
}

// service is what others are told of the service when nothing is known of its state.
func (d *Definition) service() gossip.Service {
	s := gossip.Service{
		Name: d.Name, Addr: d.Address, Port: uint16(d.Port), Weight: uint8(d.Weight), Tags: d.Tags,
		ID: d.ID, Host: d.Host, Protocol: d.Protocol, ZeroWeight: d.Weight == 0,
		State: gossip.ServiceStarting, NoneIsAll: d.None == "all", MinHealthy: uint16(d.MinHealthy),
	}
	if len(d.Checks) > 0 {
		s.CheckType = d.Checks[d.MainCheck()].Type()
	}
	return s
}

// MainCheck is the index of the check that stands for all on other nodes: the TTL check, or else the first.
func (d *Definition) MainCheck() int {
	return max(0, slices.IndexFunc(d.Checks, func(c check.Check) bool { return c.TTL > 0 }))
}

func (d *Definition) id() string { return cmp.Or(d.ID, d.Name) }

// ttl returns the duration of the declared TTL check, or 0.
func (d *Definition) ttl() (ttl time.Duration) {
	for _, c := range d.Checks {
		ttl += c.TTL
	}
	return ttl
}

func (d *Definition) sameEndpoint(other *Definition) bool {
	return d.Address == other.Address && d.Host == other.Host && d.Port == other.Port && d.Protocol == other.Protocol
}

// finish validates a definition from a file or the API, and normalizes it so that equivalent ones compare equal.
func (d *Definition) finish() error {
	if d.ID == d.Name {
		d.ID = ""
	}
	if d.Protocol == "tcp" {
		d.Protocol = ""
	}
	if len(d.Tags) == 0 {
		d.Tags = nil
	}
	if len(d.Checks) == 0 {
		d.Checks = nil
	} else if len(d.Checks) > MaxChecks {
		return fmt.Errorf("%d checks exceed the limit of %d", len(d.Checks), MaxChecks)
	}
	for _, c := range d.Checks {
		if c.TTL != 0 && c.TTL != d.ttl() {
			return errors.New("an instance can have only one ttl check")
		}
	}
	return d.service().Validate()
}

// name is that of a service.
type name string

func (n *name) String() string { return string(*n) }

func (n *name) Set(text string) error {
	err := gossip.Service{Name: text, State: gossip.ServicePassing}.Validate()
	if err == nil {
		*n = name(text)
	}
	return err
}

// address sets either Address or Host.
type address struct{ *Definition }

func (a address) String() string { return cmp.Or(a.Host, a.Address.String()) }

func (a address) Set(text string) error {
	text = strings.TrimSpace(text)
	ip, err := netip.ParseAddr(text)
	if err == nil && !ip.Unmap().IsUnspecified() && !ip.IsMulticast() && ip.Zone() == "" {
		a.Address = ip.Unmap()
		return nil
	}
	numeric := strings.Trim(text, "0123456789.") == "" // a mistyped IPv4 address
	if err == nil || numeric || (gossip.Service{Name: "x", Host: text, State: gossip.ServicePassing}).Validate() != nil {
		return fmt.Errorf("%s is not a host's IP address or name; omit it to use the node's", withoutSecrets(text))
	}
	a.Host = text
	return nil
}

// httpURL is what an HTTP check asks for.
type httpURL string

func (u *httpURL) String() string { return string(*u) }

func (u *httpURL) Set(text string) error {
	text = strings.TrimSpace(text)
	parsed, err := url.Parse(text)
	if err != nil || parsed.Scheme != "http" && parsed.Scheme != "https" || parsed.Hostname() == "" || !validPort(parsed.Port(), true) {
		return fmt.Errorf("%s is not a URL such as http://127.0.0.1:8080/healthz", withoutSecrets(text))
	}
	*u = httpURL(text)
	return nil
}

// withoutSecrets quotes what may have been meant as a URL, which can hold a password
// or a token.
func withoutSecrets(text string) string {
	text, _, _ = strings.Cut(text, "?")
	if strings.Contains(text, "@") {
		return "the value"
	}
	return fmt.Sprintf("%.80q", text)
}

// hostPort is where a TCP check connects to.
type hostPort string

func (a *hostPort) String() string { return string(*a) }

func (a *hostPort) Set(text string) error {
	text = strings.TrimSpace(text)
	if host, port, err := net.SplitHostPort(text); err != nil || host == "" || !validPort(port, false) {
		return fmt.Errorf("%s is not host:port, such as 127.0.0.1:5432", withoutSecrets(text))
	}
	*a = hostPort(text)
	return nil
}

// grpcTarget is host:port, optionally followed by a slash and the service to ask about.
type grpcTarget string

func (g *grpcTarget) String() string { return string(*g) }

func (g *grpcTarget) Set(text string) error {
	text = strings.TrimSpace(text)
	if target, _, _ := strings.Cut(text, "/"); new(hostPort).Set(target) != nil {
		return fmt.Errorf("%s is not host:port or host:port/service, such as 127.0.0.1:9090", withoutSecrets(text))
	}
	*g = grpcTarget(text)
	return nil
}

func validPort(text string, orNone bool) bool {
	port, err := strconv.ParseUint(text, 10, 16)
	return text == "" && orNone || err == nil && port > 0
}
