package cli

import (
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"heartbeat/cmd/heartbeat/internal/base/safepath"
	"heartbeat/cmd/heartbeat/internal/cli/systemagent"
	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip/httpapi"
)

const (
	agentUser        = systemagent.User
	systemConfigDir  = systemagent.ConfigDir
	systemConfigFile = systemagent.ConfigFile
	systemDataDir    = systemagent.DataDir
)

// acts reports whether the command runs programs or writes files as the agent's responses direct. Every task does.
func acts(c *cli.Context) bool {
	switch c.Command.Name {
	case "run", "render": // lead run and tasks run
		return true
	case "events":
		return c.Bool("run")
	case "watch":
		return c.Bool("release")
	}
	return false
}

// onlySocket reports whether the command waits for the system agent's socket instead of falling back to loopback.
func onlySocket(c *cli.Context) bool {
	return prefersSocket(c) && acts(c) && systemagent.Installed() && systemagent.ServesSocket()
}

// verifier returns the check of who listens at an address, or nil. Root's other commands get it at the default port,
// because scripts act on their output, and some send keys or a token.
func verifier(c *cli.Context, address string) httpapi.ConnVerifier {
	hostPort := strings.Replace(strings.TrimRight(strings.TrimPrefix(address, "http://"), "/"), "localhost", "127.0.0.1", 1)
	isDefault := !c.IsSet(flagAddress) || hostPort == config.DefaultAPIAddress
	if systemagent.Installed() && (acts(c) || os.Geteuid() == 0 && isDefault) {
		return systemagent.Verifier{}
	}
	return nil
}

// startCommand is how to start this host's agent.
func startCommand() string {
	if systemagent.Installed() {
		return "`systemctl start heartbeat`"
	}
	return "`heartbeat agent`"
}

// openSecret opens a key or token that will be sent to the agent. The system agent's user owns such files, and could
// replace one with a link to any secret of root's.
func openSecret(path string) (*os.File, error) {
	// The links to inherited descriptors name no path.
	inherited := strings.HasPrefix(path, "/dev/") || strings.HasPrefix(path, "/proc/")
	if os.Geteuid() == 0 && systemagent.Installed() && !inherited {
		return safepath.Open(path)
	}
	return os.Open(path)
}
