//go:build unix

package promises

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// copySamples copies what record.sh left. Sessions, history and TTL checks expire, so their timestamps are shifted as
// if the old agent had just stopped. The saved peer gets the given address. Nothing else changes but the checksums.
func copySamples(t *testing.T, home, peer string) {
	parse := func(text string) time.Time {
		at, err := time.Parse(time.RFC3339, strings.TrimSpace(text))
		if err != nil {
			t.Fatal(err)
		}
		return at
	}
	age := time.Since(parse(string(read(t, old("f3e54e8/stopped"))))).Truncate(time.Second) - time.Second
	for _, dir := range []string{"data", "services"} {
		for _, file := range glob(t, old("f3e54e8"), dir, "*") {
			write(t, filepath.Join(home, dir, filepath.Base(file)), editSample(t, file, func(body string) string {
				body = timestamp.ReplaceAllStringFunc(body, func(at string) string { return parse(at).Add(age).Format(time.RFC3339Nano) })
				return strings.ReplaceAll(body, "127.31.2.2:17946", peer)
			}))
		}
	}
}

var timestamp = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+Z`)

// editSample returns a file with its body edited and its checksum updated. A file without a checksum is not edited.
func editSample(t *testing.T, file string, edit func(body string) string) []byte {
	data := read(t, file)
	header, body, _ := strings.Cut(string(data), "\n")
	if !strings.HasPrefix(header, "heartbeat ") {
		return data
	}
	header, ok := strings.CutSuffix(header, fmt.Sprintf("%x", sha256.Sum256([]byte(body))))
	if !ok {
		t.Fatalf("%s was edited", file)
	}
	body = edit(body)
	return fmt.Appendf(nil, "%s%x\n%s", header, sha256.Sum256([]byte(body)), body)
}

// testStored asks the API for the content of each stored file. The peer is new, so it cannot have supplied any.
func testStored(t *testing.T, a *agent) {
	for _, c := range []struct {
		file, path string
		want       []string
	}{
		{"members.snapshot", "/v1/members/n2", []string{`"state":"alive"`}},
		{"members.history", "/v1/history", []string{`.012691064Z","alive"]`, `.330122736Z","alive"]`, `.395343052Z","left"]`}},
		{"board", "/v1/announcements", []string{`"key":"deploy"`, `"text":"v2.5"`}},
		{"web.yaml", "/v1/services/web", []string{`"state":"passing"`, `"weight":7`, `"version":"v2"`}},
		{"services.state", "/v1/services/cache", []string{`"state":"passing"`, `"127.31.2.9:6379"`, `"weight":9`, `"tier":"hot"`}},
		{"services.state", "/v1/services/six", []string{`"state":"passing"`, `"[::1]:8086"`}},
		{"services.state", "/v1/services/queue", []string{`"state":"draining"`, "disk swap"}},
		{"services.state", "/v1/services/backup", []string{`"state":"passing"`, `"owner":"ops"`, `"until":`}},
		{"sessions", "/v1/sessions/client-1/owner", []string{`"node":"n1"`, `"epoch":1798201540212`, `"ttl_ms":3600000`, `"note":"cart 17"`}},
		{"sessions", "/v1/sessions/client-2/owner", []string{`"node":"n1"`, `"epoch":1798201540356`, `"ttl_ms":600000`}},
		{"voter", "/v1/leads", []string{`"lease_ms":3000`, `"name":"n1"`, `"answers":true`, `"leads":true`}},
	} {
		if !t.Run(c.file, func(t *testing.T) { await(t, func() string { return a.get(t, c.path) }, c.want...) }) {
			return
		}
	}
	a.run(t, "beat backup") // without --every, this needs the stored interval

	t.Run("remember", func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "remember")
		write(t, file, read(t, old("f3e54e8/remember")))
		a.run(t, "sessions open missed") // a watcher that ignored the file would start after this event
		await(t, a.background(t, "--address", "unix:"+a.socket, "sessions", "watch", "-o", "jsonl", "--remember", file), `"id":"missed"`)
	})
}
