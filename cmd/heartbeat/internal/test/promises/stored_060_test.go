//go:build unix

package promises

import (
	"strings"
	"testing"
)

// Package agent opens the identity of 0.6.0, and package joining its members.snapshot.

func TestStoredSessionsWithTheEndOfARun(t *testing.T) {
	a := startOn(t, map[string][]byte{"sessions.db": unzip(t, old("0.6.0/sessions.db.gz"))})
	await(t, func() string { return a.get(t, "/v1/sessions") }, `"id":"first"`, `"id":"second"`)
}

func TestStoredSessionsThatWereRestoredFromAReplica(t *testing.T) {
	a := startOn(t, map[string][]byte{"sessions.db": unzip(t, old("0.6.0/restored-sessions.db.gz"))})
	await(t, func() string { return a.get(t, "/v1/sessions") }, `"id":"second"`)
	if listed := a.get(t, "/v1/sessions"); strings.Contains(listed, `"id":"first"`) {
		t.Errorf("a closed session is open: %s", listed)
	}
}
