package agent

import (
	"os"
	"path/filepath"
	"testing"

	"heartbeat/membership"
)

func TestTagsSurviveACrashUntilTheConfigurationChangesThem(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	start := func(node string) *child { return spawn(t, childFile("n, "+node, reservedPort(t)+"data_dir: "+dir)) }
	c := start("ephemeral: true, tags: {a: file, b: file, c: file}")
	set := map[string]string{"a": "api", "d": "api"}
	c.setDiskFull(t, true)
	wantNotSaved(t, "tags", failure(c.api.UpdateTags(t.Context(), map[string]string{"d": "first"}, nil)))
	c.setDiskFull(t, false)
	noError(t, failure(c.api.UpdateTags(t.Context(), set, []string{"b"})))
	for _, step := range []struct {
		node string
		want map[string]string
	}{
		{"ephemeral: true, tags: {a: file, b: file, c: file}",
			map[string]string{"a": "api", "c": "file", "d": "api", membership.TagEphemeral: "true"}},
		{"tags: {a: new, b: file, e: new}", map[string]string{"a": "new", "d": "api", "e": "new"}},
		{"tags: {b: new, d: new}", map[string]string{"b": "new", "d": "new"}},
	} {
		c.crash(t)
		c = start(step.node)
		checkTags(t, c.api, step.want)
	}
}

func TestJoinAndForceLeaveAreSavedBeforeTheyAreAcknowledged(t *testing.T) {
	t.Parallel()
	dir, ctx := t.TempDir(), t.Context()
	c := spawnIn(t, dir)
	wantSaved := func(after string, members, departed int) {
		t.Helper()
		data, err := os.ReadFile(filepath.Join(dir, snapshotName))
		noError(t, err)
		if s, err := decodeSnapshot(data); err != nil || len(s.Members) != members || len(s.Departed) != departed {
			t.Fatalf("after %s, the snapshot is %+v, %v", after, s, err)
		}
	}
	other := spawn(t, childFile("other", reservedPort(t)))
	noError(t, failure(c.api.Join(ctx, []string{other.gossip})))
	wantSaved("join", 1, 0)
	other.crash(t)
	waitState(t, c.api, "other", "failed")
	noError(t, c.api.ForceLeave(ctx, "other", false))
	wantSaved("force-leave", 0, 1)

	c.crash(t)
	c = spawnIn(t, dir) // it knows the member only from its last run
	noError(t, c.api.ForceLeave(ctx, "other", true))
	wantSaved("prune", 0, 0)
}
