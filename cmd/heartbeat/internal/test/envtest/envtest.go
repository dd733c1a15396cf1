// Package envtest keeps a developer's environment out of tests.
package envtest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// ClearSettings unsets the HEARTBEAT_ variables, which would change results or lead a test to a real agent. It also
// hides the key and the state of the developer's own agents.
func ClearSettings() {
	for _, entry := range os.Environ() {
		name, _, _ := strings.Cut(entry, "=")
		if strings.HasPrefix(name, "HEARTBEAT_") && name != "HEARTBEAT_SCREENSHOTS" {
			_ = os.Unsetenv(name) // the name is valid
		}
	}
	_ = os.Setenv("XDG_STATE_HOME", filepath.Join(os.TempDir(), fmt.Sprint("heartbeat-no-state-", os.Getpid())))
}

// stateHome is the directory of a top-level test, with the number of its tests that have asked for it and still run.
type stateHome struct {
	path  string
	users int
}

var (
	mu    sync.Mutex
	homes = map[string]*stateHome{} // guarded by mu
)

// StateHome returns a value for XDG_STATE_HOME that a test shares with its running subtests. Their agents are then
// those of one user.
func StateHome(t *testing.T) string {
	t.Helper()
	test, _, _ := strings.Cut(t.Name(), "/")
	mu.Lock()
	defer mu.Unlock()
	home := homes[test]
	if home == nil {
		path, err := os.MkdirTemp("", "state")
		if err != nil {
			t.Fatal(err)
		}
		home = &stateHome{path: path}
		homes[test] = home
	}
	home.users++
	t.Cleanup(func() {
		mu.Lock()
		defer mu.Unlock()
		home.users--
		if home.users == 0 {
			delete(homes, test)
			_ = os.RemoveAll(home.path)
		}
	})
	return home.path
}
