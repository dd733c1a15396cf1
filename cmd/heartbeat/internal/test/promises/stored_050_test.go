//go:build unix

package promises

import (
	"strings"
	"testing"
)

func TestStoredTags(t *testing.T) {
	a := startOn(t, map[string][]byte{"tags": read(t, old("0.5.0/tags"))}, "node.tags=zone=a,rack=1,canary=yes")
	const want = `{"tags":{"rack":"2","role":"web","zone":"a"}}`
	if got := strings.TrimSpace(a.get(t, "/v1/tags")); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestStoredSessionsOfTwoRuns(t *testing.T) {
	a := startOn(t, map[string][]byte{"sessions.db": unzip(t, old("0.5.0/sessions.db.gz"))})
	await(t, func() string { return a.get(t, "/v1/sessions") }, `"id":"first"`, `"id":"second"`)
}
