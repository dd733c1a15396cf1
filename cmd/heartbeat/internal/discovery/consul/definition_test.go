package consul

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"heartbeat/cmd/heartbeat/internal/discovery/services"
	"heartbeat/gossip/usertext"
)

func TestTagsRoundTrip(t *testing.T) {
	text := rapid.StringMatching(`(a|b|=|meta\.|consul\.check_id){1,4}`)
	rapid.Check(t, func(t *rapid.T) {
		list := rapid.SliceOf(text).Draw(t, "tags")
		meta := rapid.MapOf(rapid.StringMatching(`[ab.]{1,2}`), rapid.StringMatching(`[a=]{0,2}`)).Draw(t, "meta")
		tags, err := joinTags(list, meta)
		if (err != nil) != slices.ContainsFunc(list, isReserved) {
			t.Fatalf("the error is %v", err)
		}
		gotList, gotMeta := splitTags(tags)
		slices.Sort(list)
		if err == nil && (!slices.Equal(gotList, slices.Compact(list)) || !maps.Equal(gotMeta, meta)) {
			t.Fatalf("got %q and %q from %q", gotList, gotMeta, tags)
		}
	})
}

func TestDefinitions(t *testing.T) {
	for check, want := range map[string]string{
		`"GRPC":"127.0.0.1:1/a","GRPCUseTLS":true`:             `"grpc":"127.0.0.1:1/a","tls":true,"tls_verify":true`,
		`"HTTP":"https://localhost","TLSSkipVerify":true`:      `"timeout":"10s","tls_allow_expired":true}`,
		`"TCP":":80","SuccessBeforePassing":4`:                 `"pass":4,"fail":1,"none":"empty","checks":[{"tcp":"localhost:80"`,
		`"TCP":":80","DeregisterCriticalServiceAfter":"5s"`:    `"remove_after":"1m0s"`,
		`"TCP":":80","deregister_critical_service_after":"2h"`: `"remove_after":"2h0m0s"`,
	} {
		o, _ := parseObject([]byte(`{"Name":"a","Check":{"Interval":"1m",` + check + "}}"))
		d, err := readDefinition(o, nil)
		if got, _ := json.Marshal(d); err != nil || !strings.Contains(string(got), want) || validate(d) != nil {
			t.Errorf("%s: got %s (%v, %v), want %s", check, got, err, validate(d), want)
		}
	}
}

func TestConvert(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	c, err := Convert([]string{
		"testdata/services.json",
		write("bare.json", "\ufeff{\r\n\"Name\": \"api\", \"Port\": 1}\r\n"),
		write("bad.json", `{"check":{"name":"disk"},"services":[{"name":"db"},{"name":"a.b"},{"name":"ok"},
			{"name":"dns","checks":[{"ttl":"1m"},{"udp":"localhost:53","interval":"1s"}]}]}`),
	})
	if err != nil {
		t.Fatal(err)
	}
	messages := response{body: strings.Join(c.Notes, "\n")}
	if err := messages.check(0, "settings datacenter", "enable_tag_override", ".token", "redirects", "!s3cr3t"); err != nil {
		t.Error(err)
	}
	if err := messages.check(0, "!refused connection", "429"); err != nil {
		t.Error(err)
	}
	messages.body = strings.Join(c.Omitted, "\n")
	if err := messages.check(0, "no checks outside", "already defines this ID", `service "a.b": name:`, "UDP checks"); err != nil {
		t.Error(err)
	}
	file, _ := json.Marshal(c.Services)
	dir = t.TempDir()
	write("converted.json", string(file))
	files, err := services.ReadFiles(dir)
	if err != nil || len(files.Services) != 4 {
		t.Fatalf("%+v, %v", files, err)
	}
	web, db := files.Services[0], files.Services[1]
	if web.ID != "web-1" || web.Weight != 10 || web.Fail != 3 || web.None != "empty" ||
		!web.Checks[0].TLSVerify || web.Checks[0].Body != "{}" || db.Host != "db.example.org" || db.Checks[0].Run[1] != "-q" {
		t.Errorf("%+v\n%+v", web, db)
	}
	for key, want := range map[string]string{"consul.check_id": "web-alive", "consul.warning_weight": "1", "meta.owner": "Zoë"} {
		if web.Tags[key] != want { // files and data directories contain these keys
			t.Errorf("tag %s is %q, want %q", key, web.Tags[key], want)
		}
	}

	for path, want := range map[string]string{
		write("a.hcl", "service {"):                     "{ is not closed",
		write("comma.json", "{\n\"service\": {},\n}"):   "line 3",
		write("none.json", `{"server":true}`):           "no service definition",
		write("two.json", `{"service":1,"service":{}}`): "twice",
	} {
		if _, err := Convert([]string{path}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", path, err, want)
		}
	}
}

func TestConvertAcrossDefinitions(t *testing.T) {
	const web, tcp = `{"service":{"name":"web"}}`, `"tcp":"localhost:1","interval":"1s"`
	const attached = `{"check":{"service_id":"web",` + tcp + `}}`
	for name, c := range map[string]struct {
		files, services []string
		omitted         string
	}{
		"same file":    {[]string{`{"service":{"name":"web"},` + attached[1:]}, []string{`"tcp":"localhost:1"`}, ""},
		"earlier file": {[]string{attached, web}, []string{`"tcp":"localhost:1"`}, ""},
		"registration": {[]string{web, `{"Name":"up","ServiceID":"web",` + tcp + `}`}, []string{`"tcp":`, `!"up"`}, ""},
		"by ID":        {[]string{`{"service":{"name":"a","id":"web"}}`, attached}, []string{`"tcp":`}, ""},
		"not by name": {[]string{`{"service":{"name":"web","id":"a"}}`, attached}, []string{`!"tcp":`},
			`1.json: check: no file defines its service "web"`},
		"name as check ID": {[]string{web, `{"checks":[{"service_id":"web","name":"up","ttl":"1m"}]}`},
			[]string{`"consul.check_id":"up"`}, ""},
		"embedded check ID stays": {[]string{`{"name":"web","check":{"ttl":"1m"}}`, attached},
			[]string{`"ttl":`, `"tcp":`, "!check_id"}, ""},
		"unsupported check": {[]string{web, `{"check":{"service_id":"web","udp":"localhost:1"}}`}, []string{"=null"},
			`0.json: service "web": 1.json: check.udp`},
		"after an invalid twin": {[]string{`{"name":"web","port":-1}`, web, attached}, []string{`"tcp":`}, "port"},
		"check of the node":     {[]string{web, `{"check":{` + tcp + `}}`}, []string{"web"}, "without it: web"},
		"same TTL check ID": {
			[]string{`{"name":"a","check":{"id":"x","ttl":"1m"}}`, `{"name":"b","check":{"id":"x","ttl":"1m"}}`},
			[]string{`"a"`, `!"b"`}, `service "a" already has the check ID "x"`},
		"same as a default ID": {
			[]string{`{"name":"a","check":{"id":"service:b","ttl":"1m"}}`, `{"name":"b","check":{"ttl":"1m"}}`},
			[]string{`!"b"`}, "already has the check ID"},
		"thresholds of a TTL check": {[]string{`{"name":"a","check":{"ttl":"1m","failures_before_critical":5}}`},
			[]string{`"fail":1`}, ""},
		"default weight in a file": {[]string{`{"service":{"name":"a","weights":{"warning":1}}}`},
			[]string{`"weight":1`, "!warning_weight"}, ""},
		"zero weight in a file": {[]string{`{"service":{"name":"a","weights":{"passing":0}}}`}, []string{"=null"},
			"at least 1"},
		"default weight in a registration": {[]string{`{"Name":"a","Weights":{"Passing":2}}`},
			[]string{`"consul.warning_weight":"0"`}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			var paths []string
			for i, text := range c.files {
				paths = append(paths, strconv.Itoa(i)+".json")
				if err := os.WriteFile(paths[i], []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			got, err := Convert(paths)
			if err != nil {
				t.Fatal(err)
			}
			file, _ := json.Marshal(got.Services)
			if err := (response{body: string(file)}).check(0, c.services...); err != nil {
				t.Error(err)
			}
			omitted := strings.Join(got.Omitted, "\n")
			if (omitted == "") != (c.omitted == "") || !strings.Contains(omitted, c.omitted) {
				t.Errorf("omitted %q, want %q", omitted, c.omitted)
			}
		})
	}
}

// FuzzRegistration requires that any body is refused or becomes a definition whose tags reach clients unchanged.
func FuzzRegistration(f *testing.F) {
	f.Add([]byte(`{"Name":"web","Tags":["a=1","a=2"],"Meta":{"k":"v"},"Weights":{"Passing":2,"Warning":0},"Check":null}`))
	f.Add([]byte(`{"name":"a","checks":[{"ttl":"1s","status":"passing"},{"http":"https://localhost","interval":1e9}]}`))
	f.Add([]byte(`{"Name":"a","Connect":{"SidecarService":{}},"Check":[[],null,{"GRPC":":1","Header":{"a":[""]}}]}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		text, err := usertext.Decode(body)
		if err != nil {
			return
		}
		o, err := parseObject(text)
		if err != nil {
			return
		}
		var sent []string
		_ = json.Unmarshal(o.fields["tags"].value, &sent) // readDefinition reports an error
		d, err := readDefinition(o, nil)
		if err != nil || validate(d) != nil {
			return
		}
		sent = slices.DeleteFunc(sent, func(tag string) bool { return tag == "" })
		slices.Sort(sent)
		if got, _ := splitTags(d.Tags); !slices.Equal(got, slices.Compact(sent)) {
			t.Errorf("sent %q, got %q", sent, got)
		}
		if d.None != "empty" || *d.Weight < 1 || *d.Weight > maxWeight {
			t.Errorf("%+v", d)
		}
	})
}
