package capabilities

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"heartbeat/gossip"
)

func TestEmbeddedReleaseIsPendingUntilFinished(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	file := filepath.Join(t.TempDir(), "sessions.db")
	for run, failure := range []error{errors.New("no database"), nil} {
		cfg := gossip.Local()
		cfg.Name, cfg.Port = "n1", 0
		node, err := gossip.Start(ctx, cfg)
		must(err)
		defer node.Close()
		must(node.OpenSessionStore(file))
		if run == 0 {
			_, err := node.OpenSessions([]gossip.Session{{ID: "a", Note: "seat 7", TTL: time.Second}})
			must(err)
		}
		releases, err := node.ClaimReleases(ctx, 10, time.Minute)
		if err != nil || len(releases) != 1 || releases[0].Session.Note != "seat 7" || releases[0].Kind != "expired" {
			t.Fatalf("run %d claimed %+v: %v", run, releases, err)
		}
		must(node.FinishRelease(releases[0], failure))
		if pending := node.Sessions().Stats().Pending; pending != 1-run {
			t.Errorf("after run %d, %d releases are pending", run, pending)
		}
		must(node.Close())
	}
}
