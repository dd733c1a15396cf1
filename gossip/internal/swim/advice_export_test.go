package swim

import (
	"net/netip"
	"testing"
)

// StartWithAdvice starts a detector which has found that a peer reaches it only at another of its host's addresses.
// The test for that never runs on loopback.
func StartWithAdvice(t *testing.T, better netip.Addr) *Detector {
	d := startDetector(t, "n1")
	d.reach.behindNAT.Store(&translation{outside: better, direct: true})
	return d
}
