package check

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"heartbeat/cmd/heartbeat/internal/discovery/services/health"
)

// kind is everything that differs between kinds of checks.
type kind interface {
	describe() traits
	// probe runs the check once. ctx carries the timeout.
	probe(ctx context.Context) health.Outcome
}

type traits struct {
	name           string        // in reasons and metrics
	host           string        // that it connects to, if any
	options        string        // the keys that it accepts, separated by spaces
	every, timeout time.Duration // defaults
}

// kinds returns the kinds that c selects. A valid check has exactly one.
func (c Check) kinds() (selected []kind) {
	add := func(set bool, k kind) {
		if set {
			selected = append(selected, k)
		}
	}
	add(c.HTTP != "", httpCheck{&c})
	add(c.TCP != "", tcpCheck{&c})
	add(c.GRPC != "", grpcCheck{&c})
	add(len(c.Run) > 0, runCheck{&c})
	add(c.TTL != 0, ttlCheck{&c})
	return selected
}

// Complete validates the combination of fields and fills in defaults. The other methods require that it succeeded.
func (c *Check) Complete() error {
	kinds := c.kinds()
	if len(kinds) != 1 {
		return errors.New("a check needs exactly one of http, tcp, grpc, run and ttl")
	}
	t := kinds[0].describe()
	accepted := strings.Fields(t.options)
	for _, option := range []struct {
		key string
		set bool
	}{
		{"every", c.Every != 0}, {"timeout", c.Timeout != 0}, {"strict", c.Strict}, {"method", c.Method != ""},
		{"body", c.Body != ""}, {"headers", len(c.Headers) > 0}, {"status", len(c.Status) > 0}, {"tls", c.TLS},
		{"tls_verify", c.TLSVerify}, {"tls_server_name", c.TLSServerName != ""}, {"tls_ca", c.TLSCA != ""},
		{"tls_allow_expired", c.TLSAllowExpired},
		{"follow_redirects", c.FollowRedirects}, {"pass", c.Pass != 0}, {"fail", c.Fail != 0},
	} {
		switch {
		case !option.set || slices.Contains(accepted, option.key):
		case strings.HasPrefix(option.key, "tls"):
			return fmt.Errorf("%s does not apply here: TLS needs an https:// URL, or grpc with tls: true", option.key)
		default:
			return fmt.Errorf("%s does not apply to this %s check; remove it", option.key, t.name)
		}
	}
	if min(c.Pass, c.Fail) < 0 || max(c.Pass, c.Fail) > 64 {
		return errors.New("a check's pass and fail must be 1 to 64")
	}
	if c.Every == 0 {
		c.Every = max(t.every, c.Timeout)
	}
	if c.Timeout == 0 {
		c.Timeout = min(t.timeout, c.Every)
	}
	return c.validateRequest()
}

// ttlCheck is passive: the service reports its own results, so it has no interval and is never scheduled.
type ttlCheck struct{ *Check }

func (ttlCheck) describe() traits { return traits{name: "ttl"} }

func (ttlCheck) probe(context.Context) health.Outcome { return failed("a TTL check cannot be probed") }
