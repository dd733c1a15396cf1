package sessions

import (
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/base/pack"
	"heartbeat/gossip/internal/sessions/journal"
	"heartbeat/gossip/internal/sessions/session"
)

// commitAs040 rewrites a store's header as 0.4.0 does in the first seconds of a run.
func commitAs040(t *testing.T, path string) {
	var h header
	var chunks [][]byte
	file := journal.File{Path: path}
	defer file.Close()
	err := file.Read(func(b []byte) error { return pack.Decode(b, &h) }, func(b []byte) error {
		chunks = append(chunks, append([]byte(nil), b...))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	h.Runs, h.Clean, h.Table = nil, false, session.Position{Run: uint64(time.Now().UnixMilli()), Version: 1}
	if err := file.Rewrite(pack.Encode(h), chunks); err != nil {
		t.Fatal(err)
	}
}

func TestDowngradeRevivesNoClosedSession(t *testing.T) {
	for name, uptime := range map[string]time.Duration{"clean stop": 2 * time.Second, "crash": 20 * time.Second} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newClusterWith(3, testConfig, t.TempDir())
				defer c.end()
				openMany(t, c.nodes["n3"], many, time.Minute)
				time.Sleep(uptime)
				c.see(func() { c.mute = "n2" })
				closeMany(c.nodes["n3"], many/2)
				time.Sleep(time.Second)
				if name == "crash" {
					c.kill("n3", false)
				} else {
					c.leave(t, "n3")
				}
				commitAs040(t, c.file("n3"))
				time.Sleep(time.Second)
				c.see(func() { c.mute = "n1" })
				c.start("n3")
				time.Sleep(2 * time.Minute)
				wantReleased(t, c, many/2, many)
			})
		})
	}
}
