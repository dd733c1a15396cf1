package agent

import (
	"context"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"heartbeat/gossip/httpapi"
)

// An agent that may open nothing more says so in its log, stays a member, and
// answers again as soon as it may.
func TestOutOfFileDescriptors(t *testing.T) {
	a := begin(t, "a")
	b := spawn(t, childFile("b", reservedPort(t)+"cluster: {seeds: [\""+a.gossip+"\"]}"))
	waitState(t, a.api, "b", "alive")
	pid := b.cmd.Process.Pid
	var was unix.Rlimit
	if err := unix.Prlimit(pid, unix.RLIMIT_NOFILE, nil, &was); err != nil {
		t.Fatal(err)
	}
	limit := func(files uint64) {
		t.Helper()
		if err := unix.Prlimit(pid, unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: files, Max: was.Max}, nil); err != nil {
			t.Fatal(err)
		}
	}
	limit(3) // it bounds descriptor numbers, and only those of the standard streams are never free
	another := client(t, httpapi.ClientConfig{Address: b.apiAddress})
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if err := another.Health(ctx); err == nil {
		t.Error("a new connection is answered though there is no descriptor for it")
	}
	b.log.wait(t, "the API of the agent cannot accept connections and is retrying: this process has reached its limit of open files")
	limit(was.Cur)
	b.log.wait(t, "the API of the agent accepts connections again")
	if err := another.Health(t.Context()); err != nil {
		t.Error(err)
	}
	waitState(t, a.api, "b", "alive")
}
