package services

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"heartbeat/cmd/heartbeat/internal/discovery/services/check"
	"heartbeat/gossip"
	"heartbeat/gossip/usertext/usertexttest"
)

const webFile = `# the shop
name: web
address: 10.0.0.7
port: 8080
weight: 50
tags: {version: "2.40", team: Zürich}
checks:
  - http: http://127.0.0.1:8080/healthz
    every: 2s
    timeout: 500ms
    method: head
    status: [200, 301-302]
    headers: {Host: shop.example}
  - run: [/usr/lib/check_disk, -w, 10%]
    every: 1 minute
  - tcp: 127.0.0.1:8080
pass: 1
fail: 5
none: empty
`

func web() Definition {
	return Definition{
		Name: "web", Address: netip.MustParseAddr("10.0.0.7"), Port: 8080, Weight: 50,
		Tags: map[string]string{"version": "2.40", "team": "Zürich"}, Pass: 1, Fail: 5, None: "empty",
		Checks: []check.Check{
			{HTTP: "http://127.0.0.1:8080/healthz", Every: 2 * time.Second, Timeout: 500 * time.Millisecond,
				Method: "HEAD", Status: []int{200, 301, 302}, Headers: map[string]string{"Host": "shop.example"}},
			{Run: []string{"/usr/lib/check_disk", "-w", "10%"}, Strict: true, Every: time.Minute, Timeout: 5 * time.Second},
			{TCP: "127.0.0.1:8080", Every: 2 * time.Second, Timeout: time.Second},
		},
	}
}

var compare = cmp.Options{cmpopts.EquateComparable(netip.Addr{}), cmpopts.IgnoreUnexported(Files{})}

func TestParseTakesEverySaving(t *testing.T) {
	for name, saved := range usertexttest.Savings(webFile) {
		list, problems := parse("web.yaml", []byte(saved))
		if len(problems) > 0 || len(list) != 1 {
			t.Errorf("%s: %v", name, problems)
			continue
		}
		if diff := cmp.Diff(web(), list[0].Definition, compare); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestParseSaysWhereAndWhy(t *testing.T) {
	for text, want := range map[string]string{
		"name: web\nprot: 80":                                         `f.yaml:2:1: a service has no key "prot"; did you mean "port"?`,
		"name: web\nport: 80800":                                      "f.yaml:2:7: port: 80800 is out of range: 0 to 65535",
		"name: web\nport: http":                                       `f.yaml:2:7: port: "http" is not a whole number`,
		"name: web\nport: [80]":                                       "f.yaml:2:7: port takes a whole number, not a list",
		"name: web\nport: 80\nPort: 81":                               "f.yaml:3:1: port is given twice, first in line 2",
		"\n":                                                          "f.yaml: the file is empty: delete it to remove its services",
		"port: 80":                                                    "f.yaml:1:1: the service has no name: begin with name: web",
		"name: my web":                                                `f.yaml:1:7: name: "my web" is not a valid service name: use 1 to 63 letters, digits, - and _, with a letter or a digit first`,
		"name: web\naddress: 10.0.0.300":                              `f.yaml:2:10: address: "10.0.0.300" is not a host's IP address or name; omit it to use the node's`,
		"name: web\nnone: nobody":                                     `f.yaml:2:7: none: "nobody" is not valid: choose all or empty`,
		"name: web\ntags: a":                                          `f.yaml:2:7: tags takes a list or key: value pairs, not the text "a"`,
		"name: web\nchecks: [{ttl: 1m}, {ttl: 1m}]":                   "f.yaml:1:1: an instance can have only one ttl check",
		"name: web\nchecks: [{ttl: 1m, every: 1s}]":                   "f.yaml:2:10: every does not apply to this ttl check; remove it",
		"name: web\nchecks: [{headers: secret}]":                      "f.yaml:2:20: headers takes key: value pairs, such as {Host: example.org}",
		"name: web\nchecks: [{status: [2xx, ok]}]":                    `f.yaml:2:25: status: "ok" is not a code from 200 to 599; write a list such as [200, 3xx, 401-403]`,
		"name: web\ntags: {a: [b]}":                                   "f.yaml:2:11: tags.a takes text, not a list",
		"name: web\nchecks: {tcp: x:1}":                               "f.yaml:2:9: checks takes a list, each with a - before it, not key: value pairs",
		"- name: a\n- name: b\n- name: a":                             "f.yaml:3:3: instance a is already defined in line 1; give each its own id",
		"web":                                                         `f.yaml:1:1: a service takes key: value pairs, not the text "web"`,
		"name: web\nchecks: [{every: 2s}]":                            "f.yaml:2:10: a check needs exactly one of http, tcp, grpc, run and ttl",
		"name: web\nchecks: [{http: 127.0.0.1:8080/x}]":               `f.yaml:2:17: http: "127.0.0.1:8080/x" is not a URL such as http://127.0.0.1:8080/healthz`,
		"name: web\nchecks: [{http: 'ftp://u:secret@127.0.0.1/'}]":    "f.yaml:2:17: http: the value is not a URL such as http://127.0.0.1:8080/healthz",
		"name: web\nchecks: [{http: 'http:/127.0.0.1?token=secret'}]": `f.yaml:2:17: http: "http:/127.0.0.1" is not a URL such as http://127.0.0.1:8080/healthz`,
		"name: web\nchecks: [{tcp: '5432'}]":                          `f.yaml:2:16: tcp: "5432" is not host:port, such as 127.0.0.1:5432`,
		"name: web\nchecks: [{run: pg_isready -q}]":                   `f.yaml:2:16: run takes the program and its arguments as a list, such as [pg_isready, -h, 127.0.0.1], not the text "pg_isready -q"; it is not run by a shell`,
		"name: web\nchecks: [{tcp: 'x:1', every: 10}]":                `f.yaml:2:30: every: "10" has no unit: write 10s for seconds or 10ms for milliseconds`,
		"name: web\ntags: {a: " + strings.Repeat("x", 5000) + "}":     "f.yaml:1:1: service web has 5001 bytes of tags, and the limit is 4096: use fewer or shorter tags",
		"name: web\n\tport: 80":                                       "f.yaml:2:1: it is not valid YAML: the line begins with a tab: indent it with spaces",
		"name: web\nport:\u00a080":                                    "f.yaml:2:1: it is not valid YAML: the line contains a no-break or invisible space, which is common in text copied from a web page: replace it with a plain space",
	} {
		_, problems := parse("f.yaml", []byte(text))
		var got []string
		for _, p := range problems {
			got = append(got, p.String())
		}
		if diff := cmp.Diff([]string{want}, got); diff != "" {
			t.Errorf("%.60q (-want +got):\n%s", text, diff)
		}
	}
}

func TestReadFiles(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	names := func(files Files) (list []string) {
		for _, d := range files.Services {
			list = append(list, d.Name)
		}
		return list
	}
	write("10-web.yaml", webFile)
	write("20-more.YML", "- {name: db, port: 5432}\n- {name: cache}\n")
	write("30.json", "{\"name\": \"api\",\n\t\"port\": 1}")
	write("empty.yaml", "# name: x\n")
	write("notes.yaml.txt", "name: x")
	write(".web.yaml.swp", "x")
	if err := os.Mkdir(filepath.Join(dir, "off.yaml"), 0o755); err != nil {
		t.Fatal(err)
	}
	files, err := ReadFiles(dir)
	if got := fmt.Sprint(names(files), files.Ignored); err != nil || got != "[web db cache api] [notes.yaml.txt]" {
		t.Errorf("%s, %v", got, err)
	}
	// A fault leaves out its file alone.
	write("40.yaml", "- name: z\n- name: db\n")
	write("50.yaml", "name: y\n")
	files, err = ReadFiles(dir)
	want := fmt.Sprintf("%s:2:3: instance db is already defined in %s:1:3; give each its own id", filepath.Join(dir, "40.yaml"), filepath.Join(dir, "20-more.YML"))
	if got := fmt.Sprint(names(files)); got != "[web db cache api y]" || err == nil || err.Error() != want {
		t.Errorf("%s, %v\nwant %s", got, err, want)
	}
	for _, dir := range []string{"", filepath.Join(dir, "missing")} {
		if files, err := ReadFiles(dir); err != nil || len(files.Services) > 0 {
			t.Errorf("%q: %v, %v", dir, files, err)
		}
	}
	if _, err := ReadFiles(filepath.Join(dir, "30.json")); err == nil {
		t.Error("a file is taken for a directory")
	}
}

func TestFilesOverTheLimit(t *testing.T) {
	var files Files
	for i := range gossip.MaxServices + 5 {
		files.Services = append(files.Services, tcp(fmt.Sprint("s", i), "a:1"))
	}
	if problems := files.limit(); len(problems) != 1 || len(files.Services) != gossip.MaxServices {
		t.Errorf("%d instances are left: %v", len(files.Services), problems)
	}
}

// Whoever can write a service's file can have the agent run commands.
func TestFilesThatEverybodyMayChange(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no such modes")
	}
	dir := t.TempDir()
	path := filepath.Join(dir, "web.yaml")
	if err := os.WriteFile(path, []byte("name: web"), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		path string
		mode os.FileMode
		fine bool
	}{{path, 0o664, true}, {path, 0o666, false}, {path, 0o644, true}, {dir, 0o777, false}, {dir, 0o777 | os.ModeSticky, true}} {
		if err := os.Chmod(c.path, c.mode); err != nil {
			t.Fatal(err)
		}
		if _, err := ReadFiles(dir); (err == nil) != c.fine || err != nil && !strings.Contains(err.Error(), "chmod o-w "+c.path) {
			t.Errorf("%v of %s: %v", c.mode, c.path, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(webFile))
	f.Add([]byte("- {name: a, checks: [{run: [x], every: 1d}]}\n- name: b\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		list, problems := parse("f.yaml", data)
		for _, p := range problems {
			if !strings.HasPrefix(p.Source, "f.yaml") || p.Err == nil || len(p.String()) > 1000 {
				t.Errorf("%.300s", p)
			}
		}
		if len(problems) > 0 {
			return
		}
		for _, d := range list {
			if err := d.service().Validate(); err != nil {
				t.Errorf("%v", err)
			}
			for _, c := range d.Checks {
				if c.Name() == "" || c.TTL == 0 && c.Timeout <= 0 || c.Timeout > c.Every {
					t.Errorf("%+v", c)
				}
			}
		}
	})
}
