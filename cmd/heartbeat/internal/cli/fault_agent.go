package cli

import (
	"context"
	"errors"
	"net"
	"os"
	"strings"
	"syscall"

	"github.com/rs/zerolog"
	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/base/daemonlog"
	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/inject/kernelfault"
	"heartbeat/simulator/inject/sidecar"
)

func (a *app) faultAgentCmd() *cli.Command {
	return &cli.Command{
		Name:  "fault-agent",
		Usage: "serve an API that injects faults into this network namespace and its agent",
		Description: "Runs as a sidecar of an agent that was started by `heartbeat fault gate`, and shares\n" +
			"its network and PID namespaces. It stays in the foreground until Ctrl-C or SIGTERM,\n" +
			"then removes its faults and resumes a paused agent. It requires root or\n" +
			"CAP_NET_ADMIN, and CAP_KILL if the agent runs as another user. Without a token, it\n" +
			"listens only on a Unix socket. See docs/reference/faults.md for the API.",
		Flags: faultAgentFlags(
			"listen on this `ADDRESS`: host:port or unix:/path",
			"`FILE` with the token that clients must send"),
		Action: a.faultAgent,
	}
}

func (a *app) faultAgent(ctx context.Context, c *cli.Command) error {
	address, token := c.String("address"), ""
	if path := c.String("token-file"); path != "" {
		var err error
		if token, err = httpapi.ReadTokenFile(path); err != nil {
			return usagef("%w", err)
		}
	}
	if _, _, err := net.SplitHostPort(address); err != nil && !strings.HasPrefix(address, "unix:/") {
		return usagef("invalid address %.64q: expected host:port or unix:/path", address)
	}
	// Unlike the agent's API, not even loopback goes without: it kills
	// processes, and any user of this machine could name another one's.
	if token == "" && !strings.HasPrefix(address, "unix:/") {
		return &failure{code: exitUsage, err: errors.New("without a token, anyone who can reach " + address + " could kill processes through the fault agent"),
			hint: "pass --token-file FILE (create one with `heartbeat keygen --token FILE`), or listen on unix:/path, which only its owner can open"}
	}
	if os.Getpid() == 1 {
		sidecar.ReapOrphans(ctx)
	}
	ln, err := httpapi.Listen(ctx, address)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return &failure{code: exitUsage, err: err, hint: "another fault agent may be running: stop it, or choose another --address"}
	case err != nil:
		return usagef("%w", err)
	}
	daemonlog.SurviveBrokenPipes()
	out := daemonlog.New(a.faultOutput())
	defer out.Close()
	log := faultLog(out, zerolog.InfoLevel)
	table, err := kernelfault.Open(kernelfault.Config{Log: log})
	if err != nil {
		return errors.Join(cannotFault(err), ln.Close())
	}
	server, err := sidecar.New(sidecar.ServerConfig{Faults: table, Token: token, Logger: log,
		Capabilities: func() []kernelfault.Capability { return kernelfault.Capabilities(0) }})
	if err != nil {
		return errors.Join(err, table.Close(), ln.Close())
	}
	log.Info().Str("address", ln.Addr().String()).Bool("token", token != "").Msg("fault agent listening")
	return server.Serve(ctx, ln)
}
