package consul

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"heartbeat/gossip/usertext"
	"heartbeat/gossip/usertext/usertexttest"
)

// convertText returns the service file, or else the error or what was left out.
func convertText(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := Convert([]string{path})
	if err != nil {
		return err.Error()
	} else if len(c.Omitted) > 0 {
		return strings.Join(c.Omitted, "\n")
	}
	file, _ := json.Marshal(c.Services)
	return string(file)
}

func readSample(t testing.TB, name string) string {
	data, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func TestHCLConvertsLikeJSON(t *testing.T) {
	hcl, asJSON := readSample(t, "services.hcl"), readSample(t, "services.json")
	want := convertText(t, "a.json", asJSON)
	if err := (response{body: want}).check(0, `"follow_redirects":true`, `"body":"{}","fail":3`); err != nil {
		t.Fatal(err)
	}
	for how, saved := range usertexttest.Savings(hcl) {
		if got := convertText(t, "a.hcl", saved); got != want {
			t.Errorf("%s:\n got %s\nwant %s", how, got, want)
		}
	}
	for name, text := range map[string]string{"A.HCL": hcl, "web.conf": hcl, "json.hcl": asJSON} {
		if got := convertText(t, name, text); got != want {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

var hclCases = map[string]string{
	`service { name = "a" } service { name = "b" }`:                                                         `"name":"b"`,
	`"service" = { "name" = "a", id = "x/y", meta = [{ k = "${v}" }] }`:                                     `"meta.k":"${v}"`,
	`service { name = "a" check { ttl = "1m" } check { tcp = ":1" interval = "1s" }}`:                       `[{"ttl":"1m0s"},{"tcp"`,
	`service { name = "a" } check { service_id = "a" ttl = "1m" }`:                                          `"ttl":"1m0s"`,
	`service { name = "a" tagged_addresses "wan" { address = "h" port = 0x50 } tagged_addresses "lan" {} }`: `wan":"h 80"`,
	"service { name = \"a\" check { interval = \"1s\" args = [<<-E\n  x\n  E\n] } }":                        `"run":["x\n"]`,
	`service { name = "a" check { http = "http://h" interval = "1s" disable_redirects = true } }`:           `[{"http"`,

	`service { name = "a" connect { sidecar_service {} } }`: "Connect",
	`service { name = "a" port = 1 port = 2 }`:              "twice",
	`service { name = "a" port = "80" }`:                    "without quotes",
	`service "a" { port = 1 }`:                              "name is missing",
	`job "a" { service { name = "a" } }`:                    "no service definition",
	"service {\n token = s3cr3t\n}":                         "line 2, column 10: expected a value",
	`token "s3cr3t"`:                                        "expected = or {",
	`service { name = "a" check = } }`:                      "expected a value",
	`service { name = "a" check } }`:                        "expected = or {",
	`service { name = "a" } check =`:                        "expected a value",
	`service { name = "a" } }`:                              "closes nothing",
	`service { name: "a" }`:                                 `write key = "value"`,
	`service { name = “a” }`:                                "straight double quotes",
	`service { port = 99999999999999999999 }`:               "column 18: a number",
	`service { name = "\777" }`:                             "escape",
}

func TestHCL(t *testing.T) {
	for text, want := range hclCases {
		if got := convertText(t, "a.hcl", text); !strings.Contains(got, want) || strings.Contains(got, "s3cr3t") {
			t.Errorf("%s:\n got %s\nwant %s", text, got, want)
		}
	}
}

func TestHCLLimits(t *testing.T) {
	for text, want := range map[string]string{
		"a = " + strings.Repeat("[", 900_000): "more than 32 levels",
		strings.Repeat("a {", 300_000):        "more than 32 levels",
		strings.Repeat("a ", 400_000) + "{}":  "more than 32 levels",
		strings.Repeat("service {}\n", 513):   "more than 512 services",
		strings.Repeat("#", maxFileSize+1):    usertext.ErrTooLarge.Error(),
	} {
		if got := convertText(t, "a.hcl", text); !strings.Contains(got, want) {
			t.Errorf("%.20s: got %.300s, want %s", text, got, want)
		}
	}
}

// FuzzHCL requires that any text is refused, or becomes JSON from which definitions can be read.
func FuzzHCL(f *testing.F) {
	f.Add([]byte(readSample(f, "services.hcl")))
	for text := range hclCases {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		text, err := usertext.Decode(data)
		if err == nil {
			text, err = hclToJSON(text)
		}
		if err != nil {
			return
		}
		if !json.Valid(text) {
			t.Fatalf("not JSON: %s", text)
		}
		root, _ := parseObject(text)
		for _, o := range root.objects("service", "services") {
			if d, err := readDefinition(o, nil); err == nil && d.Name == "" {
				t.Errorf("a service without a name: %s", text)
			}
		}
	})
}
