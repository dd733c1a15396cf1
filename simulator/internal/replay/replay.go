// Package replay controls the seeded Go runtime that simulator/cmd/overlay writes for exact replay. On that runtime, a
// bubble of virtual time is a function of its seed, provided that the process has one P and collects garbage only
// between instants of virtual time.
package replay

import (
	"os"
	"runtime"
	"strconv"
	"strings"
)

const (
	// SeedVariable names the environment variable with the decimal seed of every bubble. It is read at startup.
	SeedVariable = "HEARTBEAT_REPLAY_SEED"
	// VersionSuffix ends runtime.Version on the edited runtime.
	VersionSuffix = " X:replay"
)

// Built reports whether this program was built with the overlay.
func Built() bool { return strings.HasSuffix(runtime.Version(), VersionSuffix) }

// Env returns the environment in which a process replays the seed.
func Env(seed uint64) []string {
	return []string{SeedVariable + "=" + strconv.FormatUint(seed, 10), "GOMAXPROCS=1", "GOGC=off", "GOMEMLIMIT=off", "GODEBUG="}
}

// Active reports whether this process was built with the overlay and started with Env(seed).
func Active(seed uint64) bool {
	for _, entry := range Env(seed) {
		if name, value, _ := strings.Cut(entry, "="); os.Getenv(name) != value {
			return false
		}
	}
	return Built()
}
