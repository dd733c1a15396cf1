//go:build system

package agent

import (
	"fmt"
	"io/fs"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

// Each of these has a wait of its own: a member that is paused, a client that never ends its request, and the disk.
func TestStopEndsInTimeWhenEverythingHangs(t *testing.T) {
	testtier.System(t) // it takes the whole budget
	t.Parallel()
	peer := spawnIn(t, t.TempDir())
	hangs := make(chan struct{})
	defer close(hangs)
	settings := append(baseSettings(t, "b"), "data_dir="+t.TempDir(), "cluster.seeds="+peer.gossip, "probe.interval=10s")
	b := beginWith(t, Options{
		Settings:    resolve(t, settings...),
		replaceFile: func(string, []byte, fs.FileMode) error { <-hangs; return nil },
	})
	b.log.wait(t, "joined the cluster")
	conn, err := net.Dial("tcp", strings.TrimPrefix(b.api.Address(), "http://"))
	noError(t, err)
	defer conn.Close()
	_, err = fmt.Fprint(conn, "POST /v1/sessions HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"+
		"Content-Length: 100\r\n\r\n{")
	noError(t, err)
	// An announcement is state that a client gave the agent, so the last save waits for it as long as it may.
	go func() { _ = b.api.Announce(t.Context(), "v", "1") }()
	eventually(t, func() string {
		if all, err := peer.api.Announcements(t.Context()); err != nil || len(all) == 0 {
			return fmt.Sprintf("the peer has %v: %v", all, err)
		}
		return ""
	})
	peer.signal(t, syscall.SIGSTOP)

	began := time.Now()
	b.stop()
	if err := b.end(t); err == nil || time.Since(began) > 8*time.Second {
		t.Errorf("the stop took %v and returned %v, want at most 8s and the unsaved announcement", time.Since(began), err)
	}
}
