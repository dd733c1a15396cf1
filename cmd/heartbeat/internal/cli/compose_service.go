package cli

import (
	"os"
	"slices"
	"strings"

	"heartbeat/simulator/engine/live/compose"
)

// The service simulate of docker-compose.yml appends the user's words to serviceRun and serviceSeeds.
var (
	serviceRun   = []string{simulateName, "run", "--engine", composeName}
	serviceSeeds = []string{"--seeds", "1"}
)

const composeFileHint = "the container sees only the directory reports/; put the file there, and pass reports/FILE"

func inComposeService() bool { return os.Getenv(compose.NodesEnv) != "" }

// withoutServiceDefaults lets users of that service type what follows `heartbeat simulate` elsewhere: a subcommand
// replaces the implied one, and so do seeds. Other command lines stay as they are.
func (a *app) withoutServiceDefaults(words []string) []string {
	entrypoint := slices.Concat(serviceRun, serviceSeeds)
	n := len(entrypoint)
	if !inComposeService() || len(words) <= n || !slices.Equal(words[:n], entrypoint) {
		return words
	}
	typed := words[n:]
	switch {
	case typed[0] == "run":
		typed = typed[1:]
	case a.root.Command(simulateName).Command(typed[0]) != nil:
		return append([]string{simulateName}, typed...)
	}
	if slices.ContainsFunc(typed, func(word string) bool { return strings.HasPrefix(word, "--seed") }) {
		return slices.Concat(serviceRun, typed)
	}
	return slices.Concat(entrypoint, typed)
}
