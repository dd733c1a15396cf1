//go:build unix

package promises

import (
	"testing"
	"time"
)

// Package joining checks that no field of this snapshot is lost.
func TestStoredLeavesAwaitTheReadmission(t *testing.T) {
	// A snapshot that is a day old serves only to rejoin.
	recent := editSample(t, old("0.8.0/members.snapshot"), func(body string) string {
		return timestamp.ReplaceAllString(body, time.Now().UTC().Format(time.RFC3339))
	})
	a := startOn(t, map[string][]byte{"members.snapshot": recent}, "leave.rejoin=true")
	await(t, func() string { return a.get(t, "/v1/status") }, "readmission_pending", "n3")
}
