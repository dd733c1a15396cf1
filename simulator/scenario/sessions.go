package scenario

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"heartbeat/gossip/usertext/words"
)

// Sessions says which sessions clients keep at the nodes. A client stays at its node, and opens its session there again when the node does not know it
// any more. It is gone for good once its node's machine has gone off.
type Sessions struct {
	// Each is the number of clients per node.
	Each int `yaml:"each,required"`
	// Beat is the keepalive interval. Default: a third of the ttl.
	Beat time.Duration `yaml:"beat"`
	// TTL is how long a session lives without a keepalive, at least 1s. Default: 30s.
	TTL time.Duration `yaml:"ttl"`
}

// resolved returns the sessions with their defaults.
func (s Sessions) resolved() Sessions {
	s.TTL = cmp.Or(s.TTL, 30*time.Second)
	s.Beat = cmp.Or(s.Beat, s.TTL/3)
	return s
}

func (s Sessions) explain(b *strings.Builder) {
	if s = s.resolved(); s.Each > 0 {
		fmt.Fprintf(b, "Sessions: %d per node, with a keepalive every %s and a TTL of %s.\n", s.Each, words.Duration(s.Beat), words.Duration(s.TTL))
	}
}

// Released bounds the release of sessions whose hosts lost power.
type Released struct {
	// Within is the time limit from a host's power loss until a node gets the session's release event.
	Within time.Duration `yaml:"within,required"`
	// By, if set to one, forbids duplicate releases of a session. Default: any number of releases.
	By Releasers `yaml:"by"`
	// Wrong is how many sessions of connected clients may be released in a run. Default: no limit.
	Wrong *int `yaml:"wrong"`
}

// Releasers says by how many nodes a session may be released.
type Releasers string

// ReleasedByOne allows one release.
const ReleasedByOne Releasers = "one"

func (Releasers) values() []string { return []string{string(ReleasedByOne)} }

// String says in words what must hold.
func (r *Released) String() string {
	text := fmt.Sprintf("each session of a failed host is released within %s", words.Duration(r.Within))
	if r.By == ReleasedByOne {
		text += ", by exactly one node"
	}
	if r.Wrong != nil {
		text += fmt.Sprintf("; %s of a connected client", atMost(*r.Wrong, "release"))
	}
	return text
}
