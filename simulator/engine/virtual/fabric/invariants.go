package fabric

import (
	"testing"

	"heartbeat/membership"
	"heartbeat/simulator/internal/replay"
)

// Every simulation links this package, so this covers all searches, from one node to whole agents. It is limited to
// the seeded runtime, where a violation replays. Benchmarks and the simulator's own executable do not pay for it.
func init() {
	if testing.Testing() && replay.Built() {
		membership.CheckEveryStep()
	}
}
