//go:build unix

package promises

import "testing"

// Package agent opens the identity of 0.10.0, and package joining its members.snapshot.

func TestStoredSessionsOfARenamedHost(t *testing.T) {
	a := startOn(t, map[string][]byte{"sessions.db": unzip(t, old("0.10.0/sessions.db.gz"))})
	await(t, func() string { return a.get(t, "/v1/sessions") }, `"id":"second"`)
}
