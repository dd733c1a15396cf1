//go:build unix

package agent

import (
	"bytes"
	"context"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestStoresAreRestoredAsTheyWereSaved(t *testing.T) {
	for _, c := range []struct {
		name       string
		atShutdown bool
		state      string
		down       time.Duration
		body       string // of the file; empty: not checked
		restores   int    // in two starts
	}{
		{"board", false, `{"run":1}`, time.Hour, `{"node":"n","cluster":"c","board":{"run":1}}`, 2},
		{"sessions", true, "\x90", time.Second, `{"node":"n","cluster":"c","at":"NOW","sessions":"kA=="}`, 1},
		{"expired", true, "\x90", restartTime + time.Second, "", 0},
		{"large", true, strings.Repeat("\x90", maxKeptBytes), 0, "", 1},
		{"spaced", false, `{"a": "<"}`, 0, "", 2},
		{"quoted", false, `"kA=="`, 0, "", 2},
		{"empty", false, "", 0, "", 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			file, restores := testStateFile(t, t.TempDir(), &logLines{}), 0
			start := func() *saver {
				return openStore(file, gossip.Store{
					Name: c.name, AtShutdown: c.atShutdown, Save: func() []byte { return []byte(c.state) },
					Restore: func(state []byte) error {
						if restores++; string(state) != c.state {
							t.Errorf("%s: restored %.40q", c.name, state)
						}
						return nil
					},
				}, storeHeader{Node: "n", Cluster: "c"})
			}
			s := start()
			if !s.save(false) || s.file.isThere() == c.atShutdown || !s.save(true) {
				t.Fatalf("%s is not saved when it should be: %v", c.name, s.file.err)
			}
			data, err := os.ReadFile(file.dir.file(c.name))
			noError(t, err)
			want := strings.Replace(c.body, "NOW", time.Now().Format(time.RFC3339), 1) + "\n"
			if !bytes.HasPrefix(data, []byte("heartbeat "+c.name+" 1 ")) || !bytes.HasSuffix(data, []byte(want)) {
				t.Errorf("the file is %.200s, want %s", data, want)
			}
			interrupted := file.dir.file("." + c.name + ".123")
			noError(t, os.WriteFile(interrupted, nil, 0o600))
			time.Sleep(c.down)
			start()
			start()
			if restores != c.restores {
				t.Errorf("%s was restored %d times, want %d", c.name, restores, c.restores)
			}
			if _, err := os.Stat(interrupted); err == nil {
				t.Errorf("%s is left behind", interrupted)
			}
		})
	}
}

func TestFlushOnASlowDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		disk := make(chan bool) // completes one write
		defer close(disk)
		s := newSaver(&stateFile{dir: &dataDir{}}, func(bool) bool { return <-disk })
		go s.run(ctx)
		if err := s.Flush(ctx); err == nil {
			t.Fatal("Flush succeeded while the disk hangs")
		}
		flushed := make(chan error, 3)
		for range cap(flushed) {
			go func() { flushed <- s.Flush(ctx) }()
		}
		synctest.Wait()
		disk <- true
		if synctest.Wait(); len(flushed) > 0 {
			t.Fatal("a write that began before the change acknowledged it")
		}
		disk <- true // one write serves all
		for range cap(flushed) {
			noError(t, <-flushed)
		}
	})
}
