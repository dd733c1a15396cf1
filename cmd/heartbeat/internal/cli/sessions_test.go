package cli

import (
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestPositionIsSavedOncePerSecond(t *testing.T) {
	p := &position{file: filepath.Join(t.TempDir(), "position")}
	synctest.Test(t, func(t *testing.T) {
		saved := func() string {
			synctest.Wait()
			text, _ := os.ReadFile(p.file)
			return string(text)
		}
		for _, id := range []string{"a-1", "a-2"} {
			if err := p.advance(id); err != nil || saved() != "" {
				t.Fatalf("%q is saved at once: %v", saved(), err)
			}
		}
		if time.Sleep(time.Second); saved() != "a-2\n" {
			t.Errorf("after a second, %q is saved", saved())
		}
		p.file = filepath.Join(p.file, "below a file")
		_ = p.advance("a-3")
		if time.Sleep(2 * time.Second); p.advance("a-4") == nil || p.save() == nil {
			t.Error("a failed save is not reported")
		}
		time.Sleep(time.Second) // for the last timer
	})
}

func TestReleaserOutlastsARestartRightAfterItsFirstConnection(t *testing.T) {
	var answered, claimed atomic.Bool
	address := fakeAgent{
		"GET /healthz": http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if answered.Swap(true) {
				panic(http.ErrAbortHandler)
			}
			w.Header().Set("Content-Type", "application/json")
			_, _ = w.Write([]byte(`{"status": "ok"}`))
		}),
		"POST /v1/sessions/releases/claim": http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			claimed.Store(true)
			w.WriteHeader(http.StatusForbidden) // ends the command
		}),
	}.start(t)
	got := run(t, "--address", address, "sessions", "watch", "--release", "--", os.Args[0])
	if !claimed.Load() {
		t.Errorf("the releaser gave up: %+v", got)
	}
}
