//go:build unix

package promises

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/cmd/heartbeat/internal/discovery/services"
)

// The samples in testdata/old/d3755a3 have the formats that came after f3e54e8: voter 2, sessions.db 2, events.db 1 and
// services.instances. Package tasks opens the task files.

// startOn starts node n1 on a data directory with these files.
func startOn(t *testing.T, files map[string][]byte, settings ...string) *agent {
	a := &agent{home: t.TempDir()}
	a.socket = filepath.Join(a.home, "api.sock")
	for name, data := range files {
		write(t, filepath.Join(a.home, "data", name), data)
	}
	args := []string{"agent"}
	for _, setting := range append([]string{
		"node.name=n1", "cluster.name=samples", "network.bind=127.0.0.1", "network.port=0", "api.address=unix:" + a.socket,
		"data_dir=" + a.home + "/data", "sessions.retention=0s",
		"encryption.keyring=none", // the samples are those of a cluster without a key
		"events.max_age=87600h",   // the maximum, which covers the samples until 2036
	}, settings...) {
		args = append(args, "--set", setting)
	}
	a.background(t, args...)
	await(t, func() string { return a.get(t, "/v1/members/n1") }, `"state":"alive"`)
	return a
}

func unzip(t *testing.T, file string) []byte {
	r, err := gzip.NewReader(bytes.NewReader(read(t, file)))
	if err != nil {
		t.Fatal(err)
	}
	data, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// hasEvents requires the events of a file of JSON lines, in their order.
func (a *agent) hasEvents(t *testing.T, file, filter string) {
	_, out, problems := heartbeat(t, "--address unix:"+a.socket+" events --since 87600h --follow=false -o jsonl "+filter)
	for want := range strings.Lines(string(read(t, file))) {
		id, _, _ := strings.Cut(want, ",")
		_, rest, found := strings.Cut(out, id+",")
		if !found {
			t.Fatalf("%s is missing from:\n%s%s", want, out, problems)
		}
		rest, out, _ = strings.Cut(rest, "\n")
		for _, lost := range lostJSON(t, []byte(want), []byte(id+","+rest)) {
			t.Errorf("%s: %s", id, lost)
		}
	}
}

func TestStoredAfterF3e54e8(t *testing.T) {
	files := map[string][]byte{}
	for _, name := range []string{"voter", "sessions.db", "events.db"} {
		files[name] = unzip(t, old("d3755a3/data/"+name+".gz"))
	}
	if !bytes.HasPrefix(files["voter"], []byte("hbvoter2")) {
		t.Fatal("voter is not the sample that was recorded")
	}
	a := startOn(t, files)
	await(t, func() string { return a.get(t, "/v1/leads") }, `"leads":true`, `"name":"power"`)

	for file, path := range map[string]string{"leads": "/v1/leads", "sessions": "/v1/sessions", "releases": "/v1/sessions/releases"} {
		for _, lost := range lostJSON(t, read(t, old("d3755a3/expected/"+file+".json")), []byte(a.get(t, path))) {
			t.Errorf("%s: %s", path, lost)
		}
	}
	a.hasEvents(t, old("d3755a3/expected/events.jsonl"), "")
	a.hasEvents(t, old("d3755a3/expected/lead-events.jsonl"), "--kind lead")

	// No list shows earlier runs or a fence that is due.
	run := []string{"--address", "unix:" + a.socket, "lead", "run"}
	await(t, a.background(t, append(run, "nightly", "--run", "monday", "--", "true")...), "that ID was already used on 2026-12-25")
	await(t, a.background(t, append(run, "power", "--fence", "true", "--", "echo", "done")...), "done\n", "fencing the previous leader")
}

func TestStoredTTLWarnings(t *testing.T) {
	a := startOn(t, map[string][]byte{"services.state": editSample(t, old("d3755a3/services.state"), func(body string) string {
		return timestamp.ReplaceAllString(body, time.Now().UTC().Format(time.RFC3339)) // TTL checks expire
	})})
	await(t, func() string { return a.get(t, "/v1/services/job") }, `"state":"warning"`, "ttl: retrying")
	await(t, func() string { return a.get(t, "/v1/services/slow") }, `"state":"warning"`, "ttl: backlog",
		`"consul.check_id":"alive"`)
}

func TestOldInstances(t *testing.T) {
	file := filepath.Join(t.TempDir(), "agent.yaml") // a checkout may be group-writable
	write(t, file, read(t, old("d3755a3/agent.yaml")))
	settings, err := config.Resolve(config.Sources{File: file})
	if err != nil {
		t.Fatal(err)
	}
	settings.ServicesDir = t.TempDir()
	files, err := services.Read(settings)
	if err != nil {
		t.Fatal(err)
	}
	now, err := json.Marshal(files.Services)
	if err != nil {
		t.Fatal(err)
	}
	for _, lost := range lostJSON(t, oldDefinitions(t, "d3755a3"), now) {
		t.Error(lost)
	}
}
