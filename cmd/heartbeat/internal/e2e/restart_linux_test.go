package e2e

import (
	"testing"

	"heartbeat/simulator/testtier"
)

func TestCleanRestartWhileTheSeedIsDown(t *testing.T) {
	testtier.System(t)
	// Without healing, no member looks for the node.
	_, agents := newLAN(t).launchAll(3, "HEAL_INTERVAL=0")
	n3 := agents[2]
	agents[0].crash()
	n3.restartWith()
	eventually(t, n3.says(0, "health --ready"))
	eventually(t, n3.lists("n2 10.9.0.2", "n3 10.9.0.3"))

	n3.succeed("leave")
	awaitExit(t, "n3", n3.done)
	if n3.saved("members.snapshot", "stopped_with")() == nil {
		t.Error("after a leave, the next run would try the saved members")
	}
}
