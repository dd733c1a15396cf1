package main

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

func TestVirtualTestsAreFoundThroughHelpers(t *testing.T) {
	got, err := virtualTests("testdata/sample")
	if want := []string{"TestDirect", "TestFails"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("found %v, %v; want %v", got, err, want)
	}
}

func TestVirtualTestsAreFoundThroughAHarness(t *testing.T) {
	got, err := virtualTests("../../../gossip/internal/clustertest/lifecycle")
	if err != nil {
		t.Fatal(err)
	}
	for name, virtual := range map[string]bool{
		"TestForceLeave":                   true, // through harness.InVirtualTime
		"TestConfirmMajority":              true, // through a function of the harness that calls it
		"TestClusterJoinsDetectsAndLeaves": false,
	} {
		if slices.Contains(got, name) != virtual {
			t.Errorf("%s was found: %t, want %t", name, !virtual, virtual)
		}
	}
}

var failure = regexp.MustCompile(`(?s)(trace \w+ at [^\n]*, collected: true).*replay with: ([^\n]*).*failed: TestFails\n`)

// shell runs a command that needs the seeded runtime in the module's root.
func shell(t *testing.T, command string) (string, error) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-c", "unset MAKEFLAGS TESTFLAGS TEST SEED; "+command)
	cmd.Dir = "../../.."
	out, err := cmd.CombinedOutput()
	testtier.Need(t, !strings.Contains(string(out), "its runtime differs"), "a Go release that the overlay fits")
	return string(out), err
}

// fail runs a command in which only the sample's TestFails must fail, and returns its message and replay command.
func fail(t *testing.T, command string) (message, replay string) {
	t.Helper()
	out, err := shell(t, command)
	found := failure.FindStringSubmatch(out)
	if err == nil || found == nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
	return found[1], found[2]
}

func TestAFailureReplays(t *testing.T) {
	testtier.System(t)
	const sample = " PACKAGE=./simulator/internal/seedtest/testdata/sample"
	var messages []string
	for _, command := range []string{"make replay" + sample, "make explore TEST=TestFails" + sample} {
		first, replay := fail(t, command)
		if again, _ := fail(t, replay+" TESTFLAGS=-v"); again != first {
			t.Errorf("%s failed with %q, but %s with %q", command, first, replay, again)
		}
		messages = append(messages, first)
	}
	if messages[0] == messages[1] {
		t.Errorf("a new seed changed nothing: %s", messages[0])
	}
}

func TestOutsideGoroutinesDoNotChangeAReplay(t *testing.T) {
	testtier.System(t)
	out, err := shell(t, "make replay PACKAGE=./simulator/internal/seedtest/testdata/outside TESTFLAGS=-v")
	if err != nil || !strings.Contains(out, "--- PASS: TestOrder") {
		t.Errorf("%v\n%s", err, out)
	}
}
