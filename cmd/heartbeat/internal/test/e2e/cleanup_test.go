//go:build unix && system

package e2e

import (
	"testing"

	"heartbeat/simulator/testtier"
)

func TestMinorityForcesOutOnlyNamedMembers(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents := startCluster(t, 3)
	n1 := agents[0]
	wantIn(t, n1.succeed("force-leave", "--prune", "--older-than", "1h", "spot-*"), "0 members")
	for _, a := range agents {
		if err := a.stop(); err != nil {
			t.Fatal(err)
		}
	}
	n1.start() // the others have outlived it, so they may be running
	eventually(t, n1.shows("no majority", "status"))
	for _, selection := range []string{"--state=failed", "n*"} {
		_, errs, code := heartbeat(t, nil, "force-leave", selection, "--api", n1.api)
		if wantIn(t, errs, "nobody was forced out", "name each host"); code != 1 {
			t.Errorf("force-leave %s exits with %d", selection, code)
		}
	}
	wantIn(t, n1.succeed("force-leave", "n2", "n3"), "2 members marked as left")
}
