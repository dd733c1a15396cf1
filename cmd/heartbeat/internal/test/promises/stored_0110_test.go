//go:build unix

package promises

import (
	"strings"
	"testing"
)

// Package agent opens the identity of 0.11.0, and package sessions the header of its sessions.db.

func TestStoredNameOfAFileOfAFormerCluster(t *testing.T) {
	setAside := strings.TrimSpace(string(read(t, old("0.11.0/set-aside.txt"))))
	a := startOn(t, map[string][]byte{
		"identity":    read(t, old("0.11.0/identity")),
		"sessions.db": unzip(t, old("0.11.0/sessions.db.gz")),
		setAside:      nil,
	})
	await(t, func() string { return a.get(t, "/v1/sessions") }, `"id":"second"`)
	await(t, func() string { return a.get(t, "/v1/status") }, `the former cluster \"former\"`)
}
