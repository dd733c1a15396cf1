//go:build unix

package promises

import "testing"

// Package agent checks that no field of this snapshot is lost.
func TestStoredLeavesAwaitTheReadmission(t *testing.T) {
	a := startOn(t, map[string][]byte{"members.snapshot": read(t, old("0.8.0/members.snapshot"))}, "leave.rejoin=true")
	await(t, func() string { return a.get(t, "/v1/status") }, "readmission_pending", "n3")
}
