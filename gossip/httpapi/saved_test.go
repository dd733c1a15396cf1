package httpapi

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"heartbeat/gossip/usertext/usertexttest"
)

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// However a file or a body was saved, it is read as the clean one.
func TestReadsEverySaving(t *testing.T) {
	path := filepath.Join(t.TempDir(), "token")
	for name, saved := range usertexttest.Savings(testToken + "\n") {
		writeFile(t, path, saved)
		if token, err := ReadTokenFile(path); err != nil || token != testToken {
			t.Errorf("token, %s: %q, %v", name, token, err)
		}
	}
	for name, saved := range usertexttest.Savings("{\n\"set\": {\"team\": \"Zürich\"}\n}\n") {
		h := start127(t, nil)
		if status, _, answer := h.do(t, "PATCH", "/v1/tags", saved); status != 200 {
			t.Errorf("body, %s: %d %s", name, status, answer)
		}
		if got := strings.Join(h.node.changes(), " "); !strings.Contains(got, "team:Zürich") {
			t.Errorf("body, %s: %s", name, got)
		}
	}
	a := newAuthority(t, "ca")
	a.sign("agent", false)
	for _, file := range []string{"ca.pem", "agent.pem", "agent.key"} {
		clean, err := os.ReadFile(a.path(file))
		if err != nil {
			t.Fatal(err)
		}
		for name, saved := range usertexttest.Savings(string(clean)) {
			writeFile(t, a.path(file), saved)
			if _, err := LoadTLS(a.path("agent.pem"), a.path("agent.key"), a.path("ca.pem")); err != nil {
				t.Errorf("%s, %s: %v", file, name, err)
			}
		}
		writeFile(t, a.path(file), "subject: Z\xfcrich\n"+string(clean))
	}
	if _, err := LoadTLS(a.path("agent.pem"), a.path("agent.key"), a.path("ca.pem")); err != nil {
		t.Errorf("a remark in Latin-1: %v", err)
	}
}

func TestBodiesThatAreNoJSONNameTheCause(t *testing.T) {
	h := start127(t, nil)
	for body, want := range map[string]string{
		"{\"set\":{\"team\":\"Z\xfcrich\"}}":    "the body is not UTF-8 text",
		`{"set":{"team":"Z\ud83drich"}}`:        "the body is not UTF-8 text",
		`{"set":{"team":"Z\ude00\ud83drich"}}`:  "the body is not UTF-8 text",
		`{"remove":["\ud83d"]}`:                 "the body is not UTF-8 text",
		"{\"set\":{\"team\":\"a\"},\n}":         "line 2: unexpected '}'",
		`{"set":{"team":null}}`:                 "contains null where a value is required",
		`{"SET":{"secret":1}}`:                  "field set has the wrong type",
		`{"remove":["a",1]}`:                    "field remove has the wrong type",
		`{"remove":[null]}`:                     "contains null where a value is required",
		"{“set”:{}}":                            "unexpected '“'",
		"{\"set\":{\"team\":\"a\"}":             "unexpected end of input",
		"{\"set\":{\"a\":\"b\"}}{\"set\":{}}":   "more than one JSON value",
		strings.Repeat(" ", maxBody+1):          "larger than 64 kB",
		"\ufeff" + strings.Repeat(" ", maxBody): "larger than 64 kB",
	} {
		if status, _, answer := h.do(t, "PATCH", "/v1/tags", body); status < 400 || status > 499 || !strings.Contains(answer, want) {
			t.Errorf("%.40q: %d %s, want %q", body, status, answer, want)
		}
	}
	if got := h.node.changes(); len(got) != 0 {
		t.Errorf("changes: %v", got)
	}
}

// What JSON would carry as another text never leaves the client.
func TestRequestsThatAreNoText(t *testing.T) {
	h := start127(t, nil)
	h.node.ring = keyring(t)
	const latin1 = "Z\xfcrich"
	for field, call := range map[string]func() error{
		"set.team": func() error {
			_, err := h.client.UpdateTags(t.Context(), map[string]string{"a": "b", "team": latin1}, nil)
			return err
		},
		`set."Z\xfcrich"`: func() error {
			_, err := h.client.UpdateTags(t.Context(), map[string]string{latin1: "b"}, nil)
			return err
		},
		"remove": func() error { _, err := h.client.UpdateTags(t.Context(), nil, []string{"a", latin1}); return err },
		"seeds":  func() error { _, err := h.client.Join(t.Context(), []string{latin1}); return err },
		"name":   func() error { return h.client.ForceLeave(t.Context(), latin1, false) },
		"key":    func() error { _, err := h.client.InstallKey(t.Context(), latin1); return err },
	} {
		var refused *APIError
		if err := call(); !errors.As(err, &refused) || refused.Type != ProblemBadRequest || refused.Error() != field+" is not UTF-8 text" {
			t.Errorf("%s: %v", field, err)
		}
	}
	var want []string
	for _, team := range []string{"Zürich", "東京 😀", "�", `\ud83d`, `\\ude00`, "\u2028"} {
		if _, err := h.client.UpdateTags(t.Context(), map[string]string{"team": team}, nil); err != nil {
			t.Errorf("%q: %v", team, err)
		}
		want = append(want, "tags map[team:"+team+"] []")
	}
	if status, _, answer := h.do(t, "PATCH", "/v1/tags", `{"set":{"team":"\ud83d\ude00 \\ud83d"}}`); status != 200 {
		t.Errorf("whole escapes: %s", answer)
	}
	if diff := cmp.Diff(append(want, `tags map[team:😀 \ud83d] []`), h.node.changes()); diff != "" {
		t.Errorf("what arrives (-want +got):\n%s", diff)
	}
}
