//go:build system

package e2e

import (
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

func TestMembersExplainsWhyANodeThatIsItsOwnSeedIsAlone(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	const explanation = "resolved to n1 itself, so it started a new cluster"
	silent := func(a *agent) {
		t.Helper()
		if out, errs, code := heartbeat(t, nil, "--address", a.api, "members"); code != 0 || strings.Contains(out+errs, "seed") {
			t.Errorf("exit code %d:\n%s%s", code, out, errs)
		}
	}
	n1 := newAgent(t, "n1", "CLUSTER_SEEDS=127.0.0.1")
	addr := n1.start().Advertise
	eventually(t, n1.says(0, "members", "all seeds (127.0.0.1)", explanation, "set cluster.seeds"))

	n2 := newAgent(t, "n2")
	n2.start()
	silent(n2)
	eventually(t, n2.says(0, "join "+addr))
	eventually(t, n1.sees(2, 0, 0))
	silent(n1)
}
