//go:build unix && system

package e2e

import (
	"maps"
	"syscall"
	"testing"

	"heartbeat/simulator/testtier"
)

func TestTagsEndAtARestartUnlessSaved(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	a := newAgent(t, "n1", "NODE_TAGS=role=standby")
	a.start()
	restart := func(sig syscall.Signal, role string, env ...string) {
		t.Helper()
		a.signal(sig)
		awaitExit(t, a.name, a.done)
		a.env = append(a.env, env...)
		a.start()
		if tags, err := a.client.Tags(t.Context()); err != nil || !maps.Equal(tags, map[string]string{"role": role}) {
			t.Fatalf("after a restart with %q, the tags are %v, want the role %s: %v", env, tags, role, err)
		}
	}
	a.succeed("tags", "set", "role=primary")
	restart(syscall.SIGKILL, "primary")
	restart(syscall.SIGKILL, "standby", "HEARTBEAT_NODE_SAVE_TAGS=false")
	wantIn(t, a.succeed("tags", "set", "role=primary"), "primary")
	restart(syscall.SIGKILL, "standby")
	restart(syscall.SIGTERM, "standby", "HEARTBEAT_NODE_SAVE_TAGS=true")
}
