//go:build unix && system

package e2e

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"heartbeat/simulator/testtier"
)

// Release 0.13.0 had three places for a key. No agent changes a setting here, and each keeps its key.
func TestUpgradeKeepsEachKindOfKey(t *testing.T) {
	testtier.System(t)
	_, old := buildCommit(t, "c1b70184")
	t.Parallel()
	links, _ := net.Interfaces()
	loopback := links[slices.IndexFunc(links, func(l net.Interface) bool { return l.Flags&net.FlagLoopback != 0 })].Name
	for _, kind := range []string{"generated", "shared", "given"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			state, given, seed := t.TempDir(), "", ""
			if kind == "given" {
				given = keyring(t)
			}
			var agents []*agent
			for i := range 3 {
				a := newAgent(t, fmt.Sprint("n", i+1), "ENCRYPTION_KEYRING="+given, "CLUSTER_SEEDS="+seed)
				a.binary, a.env = old, append(a.env, "XDG_STATE_HOME="+state)
				if kind == "generated" && i == 0 { // 0.13.0 takes a bind by interface for one beyond loopback
					a.env = append(a.env, "HEARTBEAT_NETWORK_BIND="+loopback)
				}
				if address := a.start().Advertise; i == 0 {
					seed = address
				}
				if kind == "generated" && i == 0 {
					given = filepath.Join(a.home, "own-keyring.json")
				}
				agents = append(agents, a)
			}
			if _, err := os.Stat(filepath.Join(state, "heartbeat", "shared-keyring.json")); (err == nil) != (kind == "shared") {
				t.Fatalf("the shared file: %v", err)
			}
			key := agents[0].keyID()
			for _, a := range agents {
				eventually(t, a.sees(3, 0, 0))
				a.halt()
				a.binary = program
				a.start()
				eventually(t, a.sees(3, 0, 0))
				if a.keyID() != key {
					t.Errorf("%s has another key", a.name)
				}
			}
			for _, a := range agents {
				eventually(t, a.reports())
			}
		})
	}
}
