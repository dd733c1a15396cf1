//go:build unix

package promises

import (
	"testing"
	"time"
)

// Package joining checks that no field of these snapshots is lost.
func TestStoredLeavesAwaitTheReadmission(t *testing.T) {
	for _, sample := range []string{old("0.8.0/members.snapshot"), old("0.9.0/members.snapshot")} {
		// A snapshot that is a day old serves only to rejoin.
		recent := editSample(t, sample, func(body string) string {
			return timestamp.ReplaceAllString(body, time.Now().UTC().Format(time.RFC3339))
		})
		a := startOn(t, map[string][]byte{"members.snapshot": recent}, "leave.rejoin=true")
		await(t, func() string { return a.get(t, "/v1/status") }, "readmission_pending", "n3")
	}
}
