package systemagent

import (
	"context"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"heartbeat/gossip/usertext"
)

// HasSystemd reports whether systemd is this host's service manager (see sd_booted).
func HasSystemd() bool {
	_, err := os.Stat("/run/systemd/system")
	return err == nil
}

// Environment returns the HEARTBEAT_ variables that systemd gives the system agent, in the order in which they override
// each other. It omits those that this user may not read, and is empty on a host without systemd.
func Environment(ctx context.Context) []string {
	if !HasSystemd() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	shown, _ := exec.CommandContext(ctx, "systemctl", "show", "--property=Environment,EnvironmentFiles", "heartbeat.service").Output()
	return parseEnvironment(string(shown))
}

// assignment matches one entry of the property Environment. systemctl quotes an entry that has special characters.
var assignment = usertext.Pattern(`"(?:[^"\\]|\\.)*"|\S+`)

// parseEnvironment reads the output of systemctl show. Files override the unit's own assignments (systemd.exec).
func parseEnvironment(shown string) (env []string) {
	var own, inFiles []string
	for line := range strings.Lines(shown) {
		switch property, value, _ := strings.Cut(strings.TrimSpace(line), "="); property {
		case "Environment":
			own = assignment().FindAllString(value, -1)
		case "EnvironmentFiles":
			path, _, _ := strings.Cut(value, " (ignore_errors=")
			data, _ := usertext.ReadFile(path, 1<<20)
			inFiles = append(inFiles, strings.Split(string(data), "\n")...)
		}
	}
	for _, entry := range append(own, inFiles...) {
		if unquoted, err := strconv.Unquote(entry); err == nil {
			entry = unquoted
		}
		name, value, _ := strings.Cut(entry, "=")
		if name = strings.TrimSpace(name); strings.HasPrefix(name, "HEARTBEAT_") {
			env = append(env, name+"="+usertext.Unquote(strings.TrimSpace(value)))
		}
	}
	return env
}
