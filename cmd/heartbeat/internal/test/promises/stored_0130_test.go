//go:build unix

package promises

import "testing"

// Package joining checks that no field of the snapshot of 0.13.0 is lost.

func TestStoredRangesOfRunIDs(t *testing.T) {
	a := startOn(t, map[string][]byte{"voter": unzip(t, old("0.13.0/voter.gz"))})
	await(t, func() string { return a.get(t, "/v1/leads") }, `"leads":true`, `"name":"release"`)
	run := []string{"--address", "unix:" + a.socket, "lead", "run", "release", "--run"}
	await(t, a.background(t, append(run, "build-1", "--", "true")...), "that ID was already used earlier")
	await(t, a.background(t, append(run, "build-41", "--", "echo", "executed")...), "executed\n")
}
