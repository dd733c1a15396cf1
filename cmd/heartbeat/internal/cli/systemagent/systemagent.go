// Package systemagent distinguishes the host's agent from other users' processes that listen at its address.
//
// While the agent is stopped, any local user can listen on the agent's TCP port. A client that runs commands or writes
// files based on the agent's responses therefore asks the kernel who owns the other end of each local connection,
// before it sends anything.
package systemagent

import (
	"os"
	"runtime"
	"slices"

	"heartbeat/cmd/heartbeat/internal/base/safepath"
	"heartbeat/cmd/heartbeat/internal/config"
)

// The packaged agent's user and files.
const (
	User       = "heartbeat"
	ConfigDir  = "/etc/heartbeat"
	ConfigFile = config.UnitConfigFile
	DataDir    = config.UnitDataDir
)

// Verifier checks the connections of an API client.
type Verifier struct{}

// Installed reports whether this host has a system agent, running or not.
func Installed() bool {
	_, err := os.Lstat(ConfigFile)
	return runtime.GOOS == "linux" && err == nil
}

// ServesSocket reports whether the system agent is configured to serve every local user on the default socket, as after
// heartbeat init. Clients then have no reason to try another endpoint. The configuration can only narrow their choice.
func ServesSocket() bool {
	if info, err := os.Stat(ConfigFile); err != nil || !info.Mode().IsRegular() || !safepath.Ours(info) {
		return false
	}
	s, err := config.Resolve(config.Sources{File: ConfigFile})
	// Without roles, the socket is closed to all but root and the agent's user.
	return err == nil && s.API.Socket == config.DefaultAPISocket && len(slices.Concat(s.API.Read, s.API.App, s.API.Admin)) > 0
}
