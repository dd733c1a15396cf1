//go:build unix

package promises

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"heartbeat/simulator/inject/containerfault"
	"heartbeat/simulator/oracle/result"
)

// Package joining checks that no field of the snapshot is lost, and package cli opens the hook's position.

func TestStoredStartOfANamedRun(t *testing.T) {
	a := startOn(t, map[string][]byte{"voter": unzip(t, old("next/voter.gz"))})
	await(t, func() string { return a.get(t, "/v1/leads") }, `"leads":true`, `"name":"release"`)
	run := a.background(t, "--address", "unix:"+a.socket, "lead", "run", "release", "--run", "build-1", "--", "true")
	await(t, run, "that ID was already used on 2027-01-10 at")
}

func TestStoredCheckThatAllowsAnExpiredCertificate(t *testing.T) {
	sample := editSample(t, old("next/services.state"), func(body string) string {
		return timestamp.ReplaceAllString(body, time.Now().UTC().Format(time.RFC3339))
	})
	a := startOn(t, map[string][]byte{"services.state": sample})
	a.run(t, "beat later --every 1h") // makes the agent save all that it read
	_, before, _ := bytes.Cut(sample, []byte("\n"))
	_, after, _ := bytes.Cut(read(t, filepath.Join(a.home, "data", "services.state")), []byte("\n"))
	if !bytes.Contains(after, []byte(`"later"`)) {
		t.Fatalf("the agent has not saved its services:\n%s", after)
	}
	changing := regexp.MustCompile(`^\.?boot |\.was\.`)
	for _, lost := range lostJSON(t, before, after) {
		if !changing.MatchString(lost) {
			t.Error(lost)
		}
	}
}

// A command of another version lists and heals a partition by the label of its helpers.
func TestStoredPartition(t *testing.T) {
	label := read(t, old("next/partition.json"))
	var p containerfault.Partition
	if err := json.Unmarshal(label, &p); err != nil || p.Origin != "tools" {
		t.Fatalf("the origin is %q: %v", p.Origin, err)
	}
	now, err := json.Marshal(&p)
	if err != nil {
		t.Fatal(err)
	}
	for _, lost := range lostJSON(t, label, now) {
		t.Error(lost)
	}
}

// No command reads a tuning, but users' programs do.
func TestStoredTuning(t *testing.T) {
	sample := read(t, old("next/simulator/tuning.json"))
	var tuning result.Tuning
	if err := json.Unmarshal(sample, &tuning); err != nil {
		t.Fatal(err)
	}
	var now bytes.Buffer
	if err := tuning.Write(&now); err != nil {
		t.Fatal(err)
	}
	for _, lost := range lostJSON(t, sample, now.Bytes()) {
		t.Error(lost)
	}
}
