//go:build unix

package supervisor

import (
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"heartbeat/cmd/heartbeat/internal/base/plaintext"
	"heartbeat/gossip"
)

const (
	// killAgain is how long killed processes may take to go before they are looked for again: they may have started others.
	killAgain = 20 * time.Millisecond
	// complainAfter is how long they may take before a person is told.
	complainAfter = 2 * time.Second
)

// killer ends all descendants of this process.
type killer struct {
	name  string        // of the program
	began time.Duration // by gossip.Clock; 0: not yet
	left  int           // processes that the last call of kill found
	told  bool          // that some do not end
}

// kill returns when to call it again unless all have gone by then.
func (k *killer) kill(program int) time.Duration {
	now := gossip.Clock()
	if k.began == 0 {
		k.began = now
		if program > 0 { // at once, because finding all descendants takes a while on a large machine
			_ = unix.Kill(-program, unix.SIGKILL)
		}
	}
	left := signalAll(program, unix.SIGKILL)
	k.left = len(left)
	if now < k.began+complainAfter {
		return now + killAgain
	}
	if !k.told && len(left) > 0 {
		k.told = true
		fmt.Fprintf(os.Stderr, "%s is still running after SIGKILL: %s is blocked on a device or belongs to another user. Another host may already be the leader, so stop it by hand.\n",
			plaintext.Clean(k.name), plaintext.Clean(strings.Join(left, ", ")))
	}
	return now + time.Second
}
