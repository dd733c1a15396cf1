//go:build unix

package e2e

import (
	"archive/tar"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/testtier"
)

func readBundle(t *testing.T, name string) map[string]string {
	t.Helper()
	f, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if info, _ := f.Stat(); info.Mode() != 0o600 {
		t.Errorf("the bundle has mode %v", info.Mode())
	}
	zip, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for r := tar.NewReader(zip); ; {
		header, err := r.Next()
		if err == io.EOF {
			return files
		} else if err != nil {
			t.Fatal(err)
		}
		data, _ := io.ReadAll(r)
		if files[path.Base(header.Name)] = string(data); path.Ext(header.Name) == ".json" && !json.Valid(data) {
			t.Errorf("%s is not JSON:\n%s", header.Name, data)
		}
	}
}

// Every secret contains "hush". The bare ones are also put where only knowing their value can find them: in the tags
// of the node, which reach the member list and the events, and in the journal.
func TestBundleHasNoSecrets(t *testing.T) {
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Error(w, fmt.Sprint(r.URL, r.Header), http.StatusInternalServerError)
	}))
	defer web.Close()
	dir := t.TempDir()
	put := func(name, text string, mode os.FileMode) string {
		name = filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), mode); err != nil {
			t.Fatal(err)
		}
		return name
	}
	ring := keyring(t)
	ringText, _ := os.ReadFile(ring)
	key := regexp.MustCompile(`[\w+/]{40,}=*`).FindString(string(ringText))
	bare := []string{"hush-admin-token-0123456789abcdef0123", "hush-role-token-0123456789abcdef01234", "hushheader", "hushurlpass",
		"hushquery", "hushpath0123", "hushtaskenv", "hushflag", "hushenviron", "hushdsn", "hushinline", "hushbroken1", key}
	token := put("admin.token", bare[0]+"\n", 0o600)
	put("services/web.yaml", fmt.Sprintf(`# hushcomment
name: web
port: 8080
tags: {db_password: hushservicetag}
checks:
  - http: http://me:hushurlpass@%s/hook/hushpath0123?t=hushquery
    headers: {X-Custom: hushheader}
    every: 1s
  - run: [sh, -c, "exit 2", hushargument]
`, web.Listener.Addr()), 0o644)
	put("tasks/shop.yaml", "\ufeffjobs:\r\n  nightly: {schedule: '0 2 * * *', command: [report, --password, hushflag],\r\n"+
		"    env: {name: hushtaskenv}}\r\ntemplates: {t: {file: /x, text: hushtemplate}}\r\n", 0o644)
	put("tasks/broken.yaml", "jobs: {x: [hushbroken1\n", 0o644)
	config := put("agent.yaml", `services:
  instances:
    - {name: inline, checks: [{http: "`+web.URL+`", headers: {X-Id: hushinline}}]}
`, 0o644)
	journal := "started\n" + strings.Join(bare, "\n") + "\nGET https://u:hushother@db/ Bearer hushbearer\n" +
		`{"message":"a \"token=hushescaped\"","api_key":"hushfield"}` + "\n" +
		`{"event":"service","message":"c.sh: exit 1, 3 times: + P=hushoutput"}` + "\n"
	put("bin/journalctl", "#!/bin/sh\nprintf %s '"+journal+"'\n", 0o755)

	a := newAgent(t, "n1", "CONFIG="+config, "ENCRYPTION_KEYRING="+ring, "API_TOKEN_FILE="+token,
		"API_ROLES_READ=token:"+put("read.token", bare[1], 0o600), "SERVICES_DIR="+filepath.Join(dir, "services"),
		"NODE_TAGS=zone=east,vault_token=hushtag,a="+strings.Join(bare[:8], ".")+",b="+key)
	a.start()
	if err := a.client.Announce(t.Context(), "deploy", "hushannounced"); err != nil {
		t.Fatal(err)
	}
	stranger, err := httpapi.NewClient(httpapi.ClientConfig{Address: a.api, Token: "wrong"})
	if err != nil {
		t.Fatal(err)
	}
	defer stranger.Close()
	if err := stranger.CloseSession(t.Context(), `hush "session"/1`); err == nil { // the audit log has the path
		t.Fatal("a caller with a wrong token was not refused")
	}
	eventually(t, func() error {
		web, err := a.client.Service(t.Context(), "web", httpapi.ServiceOptions{})
		if err != nil {
			return err
		}
		return contains(fmt.Sprint(web), "failing")
	})
	env := append(a.env, "PATH="+filepath.Join(dir, "bin"), "CLOUD_KEY=hushenviron", "DATABASE=postgres://app:hushdsn@db/shop")
	collect := func() (files map[string]string, stderr string) {
		file := put("report.tar.gz", "an older report", 0o644)
		_, stderr, _ = heartbeat(t, env, "doctor", "--bundle", file, "--tasks", filepath.Join(dir, "tasks"))
		files = readBundle(t, file)
		for name, text := range files {
			for line := range strings.Lines(text) {
				if strings.Contains(line, "hush") || strings.Contains(line, key) {
					t.Errorf("%s has a secret: %s", name, line)
				}
			}
		}
		return files, stderr
	}

	files, stderr := collect()
	for name, text := range map[string]string{
		"settings.txt": "verdict.silence", "doctor.json": "no seeds", "members.json": `"zone": "east"`, "status.json": "web",
		"history.json": "n1", "log.jsonl": "the agent is up", "events.jsonl": "announcement", "journalctl.jsonl": "started",
		"goroutine.pprof": "goroutine profile", "heap.pprof": "heap profile", "metrics.txt": "heartbeat_members",
		"web.yaml.txt": "X-Custom", "shop.yaml.txt": "0 2 * * *", "in-the-configuration-file.txt": "inline",
		"MISSING.txt": "broken.yaml",
	} {
		wantIn(t, name+": "+files[name], text)
	}
	wantIn(t, files["log.jsonl"], "POST /v1/sessions/[redacted]/close")
	wantIn(t, stderr, "not in the bundle: tasks/broken.yaml")

	if err := a.stop(); err != nil {
		t.Fatal(err)
	}
	files, _ = collect()
	wantIn(t, files["MISSING.txt"], "status, history, log and profiles: no agent responds")

	_, stderr, status := heartbeat(t, env, "doctor", "--bundle", filepath.Join(dir, "absent", "report.tar.gz"))
	if wantIn(t, stderr, "cannot write the bundle"); status != 1 {
		t.Errorf("exit code %d", status)
	}
}

func TestBundleHasNoSessionOfAStuckRelease(t *testing.T) {
	testtier.System(t)
	t.Parallel() // it waits for a minute
	a := newAgent(t, "n1")
	a.start()
	a.succeed("sessions", "open", "hushid", "--ttl", "1s")
	eventually(t, func() error { return contains(a.succeed("sessions", "releases"), "hushid") })
	var claimed httpapi.ClaimedReleases
	err := a.client.Call(t.Context(), 0, http.MethodPost, "/v1/sessions/releases/claim", httpapi.ReleaseClaim{WaitMS: 5000}, &claimed)
	if err != nil || len(claimed.Releases) != 1 {
		t.Fatalf("%+v: %v", claimed, err)
	}
	failed := httpapi.FailedRelease{ID: "hushid", Epoch: claimed.Releases[0].Epoch, Error: `session "hushid": hushtext`}
	if _, err := a.client.AcknowledgeReleases(t.Context(), httpapi.ReleaseOutcome{Failed: []httpapi.FailedRelease{failed}}); err != nil {
		t.Fatal(err)
	}
	eventually(t, func() error {
		var status json.RawMessage
		_ = a.client.Call(t.Context(), 0, http.MethodGet, "/v1/status", nil, &status) // it is asked again
		return contains(string(status), "the releaser fails")
	})
	if status, _, _ := heartbeat(t, nil, "status", "-o", "json", "--address", a.api); strings.Contains(status, "hush") {
		t.Errorf("the status, which every reader gets, has the session:\n%s", status)
	}
	file := filepath.Join(t.TempDir(), "report.tar.gz")
	heartbeat(t, a.env, "doctor", "--bundle", file)
	files := readBundle(t, file)
	wantIn(t, files["status.json"], "release_backlog", `"pending": "1"`)
	for name, text := range files {
		if strings.Contains(text, "hush") {
			t.Errorf("%s has the session:\n%s", name, text)
		}
	}
}
