//go:build system

package e2e

import (
	"strings"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

// The Compose service fault is in a project of its own, from which a user cuts another one.
func TestFaultServiceListsAndClearsItsCuts(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	image := boxImage(t, "service", program)
	dev, test := newBoxes(t, image, "dev"), newBoxes(t, image, "test")
	for _, b := range []*boxes{dev, test} {
		network := b.network("")
		b.start("ledger", network)
		b.start("teller", network)
	}
	service := func(args string) (string, error) {
		const label = "--label=com.docker.compose."
		argv := []string{"sh", "-c", `exec "$@" 2>&1`, "sh", "docker", "run", "--rm", "--pull=never", "--network=none",
			label + "project=" + image + "-own", label + "service=fault", label + "oneoff=True",
			"--env=HEARTBEAT_FAULT_CONTAINERS=true", "--volume=" + dev.engineSocket() + ":/var/run/docker.sock",
			image, "/heartbeat", "fault"}
		return dev.run(time.Minute, append(argv, strings.Fields(args)...)...)
	}
	succeeds := func(args string, want ...string) {
		t.Helper()
		out, err := service(args)
		if err != nil {
			t.Fatal(err)
		}
		wantIn(t, out, want...)
	}

	_, err := service("partition ledger --for 1s")
	if exitCode(err) != 2 {
		t.Fatalf("two projects have the service: %v", err)
	}
	wantIn(t, err.Error(), "--project "+dev.name+" or --project "+test.name)
	fromTheHost := dev.partition("ledger --for 5m")
	succeeds("partition ledger --for 5m --detach --project " + test.name)
	leftAlone := "is in the Compose project " + dev.name
	succeeds("list", test.name, "ledger | teller", leftAlone)
	succeeds("clear", "healed ledger | teller", leftAlone)
	if own, other := test.helpers(), dev.helpers(); len(own) > 0 || len(other) != 2 {
		t.Errorf("clear has left the helpers %v of its own cut, and %v of the other", own, other)
	}
	succeeds("list", "no faults in this Compose project", leftAlone)
	fromTheHost.heal()
}
