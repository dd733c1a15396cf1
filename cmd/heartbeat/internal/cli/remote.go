package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/base/machine"
	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip/httpapi"
	"heartbeat/gossip/usertext"
	"heartbeat/gossip/usertext/words"
)

// Names of the global flags.
const (
	flagAddress   = "address"
	flagTokenFile = "token-file"
	flagTLSCA     = "tls-ca"
	flagTLSCert   = "tls-cert"
	flagTLSKey    = "tls-key"
	flagTimeout   = "timeout"
	flagNoColor   = "no-color"
)

const addressEnv = "HEARTBEAT_ADDRESS"

func globalFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringSliceFlag{Name: flagAddress, Aliases: []string{"a"}, Value: []string{config.DefaultAPIAddress},
			Sources: cli.EnvVars(addressEnv),
			Usage:   "`ADDRESS` of the agent's API: host:port, https://host:port or unix:/path (ui, partitions and why --cluster: repeat, or separate by commas); without it and without a token, " + config.DefaultAPISocket + " is tried first"},
		&cli.StringFlag{Name: flagTokenFile, Sources: cli.EnvVars("HEARTBEAT_TOKEN_FILE"),
			Usage: "`FILE` with the API token"},
		&cli.StringFlag{Name: flagTLSCA, Usage: "`FILE` with the CA (PEM) of the agent's certificate; enables TLS"},
		&cli.StringFlag{Name: flagTLSCert, Usage: "`FILE` with the client certificate (PEM); enables TLS"},
		&cli.StringFlag{Name: flagTLSKey, Usage: "`FILE` with the private key of that certificate (PEM)"},
		&cli.DurationFlag{Name: flagTimeout, Usage: "`DURATION` to wait for a response", DefaultText: "10s, or 1m5s for changes that involve other nodes"},
		&cli.BoolFlag{Name: flagNoColor, Usage: "disable colors, like NO_COLOR=1"},
	}
}

// ask makes the action of a verb that puts questions to an agent. An explicit
// --timeout bounds all of them together.
func (a *app) ask(f func(ctx context.Context, c *cli.Command, api *httpapi.Client) error) cli.ActionFunc {
	return a.call(func(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
		if !c.IsSet(flagTimeout) {
			return f(ctx, c, api)
		}
		d := c.Duration(flagTimeout)
		ctx, cancel := context.WithTimeoutCause(ctx, d,
			fmt.Errorf("the agent is %w at %s: no response within %v", httpapi.ErrNotReachable, api.Address(), d))
		defer cancel()
		// A command that waits for other members can outlast the timeout although the agent is healthy.
		var responded atomic.Bool
		defer time.AfterFunc(d/2, func() { responded.Store(api.Health(ctx) == nil) }).Stop()
		err := f(ctx, c, api)
		if errors.Is(err, httpapi.ErrNotReachable) && ctx.Err() != nil && responded.Load() {
			return &failure{code: exitFailed, err: fmt.Errorf("the agent is running, but did not finish the request within %v", d),
				hint: "it may be waiting for other members, so raise --timeout; a change may still take effect"}
		}
		return err
	})
}

// follow makes the action of a verb that reads a stream, which may last: until
// nobody reads it.
func (a *app) follow(f func(ctx context.Context, c *cli.Command, api *httpapi.Client) error) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) error {
		ctx, cancel := a.stdout.whileRead(ctx)
		defer cancel()
		return a.call(f)(ctx, c)
	}
}

// call makes the action of a verb that needs one agent.
func (a *app) call(f func(ctx context.Context, c *cli.Command, api *httpapi.Client) error) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) error {
		api, err := newClient(c)
		if err != nil {
			return err
		}
		defer api.Close()
		if a.task.checkOnly {
			return nil
		}
		return explain(ctx, api, f(ctx, c, api))
	}
}

// newClient is the client of a verb that asks one agent.
func newClient(c *cli.Command) (*httpapi.Client, error) {
	if n := len(addresses(c)); n != 1 {
		return nil, usagef("%d addresses are given, but %q queries one agent; only `heartbeat why --cluster`, `heartbeat partitions` and `heartbeat ui` query several", n, c.Name)
	}
	apis, err := newClients(c)
	if err != nil {
		return nil, err
	}
	return apis[0], nil
}

// addresses lists the agents to ask, at least one. Commas separate them, but the
// path of a unix socket may hold one.
func addresses(c *cli.Command) []string {
	if onlySocket(c) {
		return []string{"unix:" + config.DefaultAPISocket}
	}
	if prefersSocket(c) {
		// A socket that is stale, or closed to this user, must not hide an agent on loopback.
		if conn, err := net.DialTimeout("unix", config.DefaultAPISocket, time.Second); err == nil {
			_ = conn.Close()
			return []string{"unix:" + config.DefaultAPISocket}
		}
	}
	var all []string
	for _, list := range c.StringSlice(flagAddress) {
		list = strings.TrimSpace(list)
		if socket, isUnix := strings.CutPrefix(list, "unix:"); isUnix {
			if meant, err := usertext.Path(socket); err == nil {
				socket = meant
			}
			all = append(all, "unix:"+socket)
		} else {
			for address := range strings.SplitSeq(list, ",") {
				all = append(all, withLoopback(strings.TrimSpace(address)))
			}
		}
	}
	return all
}

// withLoopback completes an address that is only a port, as in :7981 or 7981.
func withLoopback(address string) string {
	port := strings.TrimPrefix(address, ":")
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return address
	}
	return "127.0.0.1:" + port
}

// prefersSocket reports whether to try the local agent's socket, which identifies the user, before loopback.
func prefersSocket(c *cli.Command) bool {
	return !slices.ContainsFunc([]string{flagAddress, flagTokenFile, flagTLSCA, flagTLSCert}, c.IsSet)
}

// clientConfig has everything from the global flags but the address.
func clientConfig(c *cli.Command) (cfg httpapi.ClientConfig, err error) {
	if c.IsSet(flagTimeout) && c.Duration(flagTimeout) <= 0 {
		return cfg, usagef("invalid --%s %v: it must be positive", flagTimeout, c.Duration(flagTimeout))
	}
	cfg.Timeout = c.Duration(flagTimeout)
	cfg.Dialer = machine.Dialer{}
	if prefersSocket(c) {
		cfg.Socket = config.DefaultAPISocket // a command that starts before the agent must find the socket later
	}
	if path := c.String(flagTokenFile); path != "" {
		if cfg.Token, err = readSecret(path); err != nil {
			return cfg, usagef("cannot read the token: %w", err)
		}
	}
	cfg.TLS, err = tlsConfig(c)
	return cfg, err
}

// newClients makes a client for each of the addresses.
func newClients(c *cli.Command) ([]*httpapi.Client, error) {
	cfg, err := clientConfig(c)
	if err != nil {
		return nil, err
	}
	var apis []*httpapi.Client
	for _, address := range addresses(c) {
		cfg.Address, cfg.Verifier = address, verifier(c, address)
		api, err := httpapi.NewClient(cfg)
		if err != nil {
			return nil, usagef("%w", err)
		}
		apis = append(apis, api)
	}
	return apis, nil
}

// maxSecret bounds what is read of a file that should hold one key or token.
const maxSecret = 4096

// readSecret returns the one line of a file. Its errors never show the content.
func readSecret(path string) (string, error) {
	path, err := usertext.Path(path)
	if err != nil {
		return "", err
	}
	f, err := openSecret(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	return readSecretFrom(f, path)
}

func readSecretFrom(r io.Reader, name string) (string, error) {
	data, err := usertext.Read(r, maxSecret)
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	text := strings.TrimSpace(string(data))
	if text == "" {
		return "", fmt.Errorf("%s is empty", name)
	}
	return text, nil
}

// tlsConfig is nil unless a TLS flag was given; an https:// address then uses
// the system's CAs.
func tlsConfig(c *cli.Command) (*tls.Config, error) {
	ca, cert, key := c.String(flagTLSCA), c.String(flagTLSCert), c.String(flagTLSKey)
	if ca == "" && cert == "" && key == "" {
		return nil, nil
	}
	if (cert == "") != (key == "") {
		return nil, usagef("--%s and --%s must be used together", flagTLSCert, flagTLSKey)
	}
	cfg := &tls.Config{MinVersion: tls.VersionTLS12}
	if ca != "" {
		pem, err := usertext.ReadPEM(ca)
		if err != nil {
			return nil, usagef("cannot read the CA: %w", err)
		}
		cfg.RootCAs = x509.NewCertPool()
		if !cfg.RootCAs.AppendCertsFromPEM(pem) {
			return nil, usagef("%s contains no PEM certificate", ca)
		}
	}
	if cert != "" {
		pair, err := usertext.ReadKeyPair(cert, key)
		if err != nil {
			return nil, usagef("cannot use the certificate %s: %w", cert, err)
		}
		cfg.Certificates = []tls.Certificate{pair}
	}
	return cfg, nil
}

// stopped turns the end of a stream into its meaning: nil when the user ended
// it.
func stopped(ctx context.Context, err error) error {
	if ctx.Err() != nil && (errors.Is(err, context.Cause(ctx)) || errors.Is(err, ctx.Err())) {
		return nil
	}
	return err
}

// noteCondition warns on stderr when the answering node knows that its view
// may say more about itself than about the others.
func (a *app) noteCondition(ctx context.Context, api *httpapi.Client, node, condition string) {
	if condition != "degraded" && condition != "minority" && condition != "isolated" {
		return
	}
	info, err := api.Info(ctx)
	if err != nil {
		return // the answer itself stands; a note is not worth failing it
	}
	if note := conditionNote(info, node, condition); note != "" {
		a.note("%s", note)
	}
}

// noteAddress warns on stderr when the others cannot reach the answering node,
// however well it looks to itself.
func (a *app) noteAddress(node, problem string) {
	if problem != "" {
		a.note("%s: %s", clean(node), clean(problem))
	}
}

// noteAlone explains on stderr why a node that has seeds lists only itself.
func (a *app) noteAlone(ctx context.Context, api *httpapi.Client, view *httpapi.Members) {
	if info, err := api.Info(ctx); err == nil && info.OwnSeed && info.Ready {
		a.note("all seeds (%s) resolved to %s itself, so it started a new cluster; to join an existing one, set "+
			"cluster.seeds to a member's address and port", clean(info.Seeds), clean(view.Node))
		return
	}
	ready, err := api.Ready(ctx)
	told := view.AddressProblem != "" && err == nil && strings.HasSuffix(ready.Reason, view.AddressProblem) // by noteAddress
	if err == nil && !ready.Ready && !told {
		a.note("%s is not part of a cluster yet: %s", clean(view.Node), clean(ready.Reason))
	}
}

func conditionNote(info *httpapi.Info, node, condition string) string {
	seen := info.Members.Alive // who is suspect here may answer others, but not this node
	all := seen + info.Members.Suspect + info.Members.Failed
	node = clean(node)
	cutOff := condition == "minority" || condition == "isolated"
	if cutOff && info.Readmission != nil {
		missing := cmp.Or(clean(listed(info.Readmission.Missing)), "members")
		return fmt.Sprintf("%s has waited since a stop for %s, which may still be running: see `heartbeat status`", node, missing)
	}
	if cutOff && seen == all { // after a restart, the missing members are not in its list
		return node + " has not reached enough of the members that it knew before: it may be cut off itself"
	}
	switch condition {
	case "degraded":
		return fmt.Sprintf("%s itself is degraded (health score %d, 0 is best), so its view may be late or wrong", node, info.HealthScore)
	case "minority":
		return fmt.Sprintf("%s sees only %d of %s: it may be cut off itself", node, seen, words.Count(all, "member"))
	case "isolated":
		return fmt.Sprintf("%s sees none of the other %s: it may be cut off itself", node, words.Count(max(all-1, 0), "member"))
	}
	return ""
}
