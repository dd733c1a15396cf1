package httpapi

import (
	"encoding/json"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func apiDoc(t *testing.T) string {
	t.Helper()
	data, err := os.ReadFile("../../docs/reference/api.md")
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// docs/reference/api.md lists every route, problem and metric. TestOpenAPI covers fields and parameters.
func TestDocsAreComplete(t *testing.T) {
	doc := apiDoc(t)
	needs := func(what, text string) {
		t.Helper()
		if !strings.Contains(doc, "`"+text+"`") {
			t.Errorf("docs/reference/api.md does not mention %s `%s`", what, text)
		}
	}
	for _, rt := range new(Server).table() {
		needs("route", rt.Method+" "+rt.Path)
	}
	for kind := range titles {
		needs("problem", strings.TrimPrefix(kind, "urn:heartbeat:problem:"))
	}
	reg := prometheus.NewRegistry()
	if _, err := New(ServerConfig{Node: newFakeNode(t), Ready: func() (bool, string) { return true, "" }, Registry: reg}); err != nil {
		t.Fatal(err)
	}
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		needs("metric", f.GetName())
	}
}

// Every example in docs/reference/api.md is what it says: its fields exist, and those
// that are always there are there.
func TestDocsExamples(t *testing.T) {
	byName := map[string]reflect.Type{}
	for _, rt := range new(Server).table() {
		byName[rt.response.Name()] = rt.response
	}
	blocks := regexp.MustCompile("(?s)<!-- type: (\\w+) -->\n```json\n(.*?)```").FindAllStringSubmatch(apiDoc(t), -1)
	for _, block := range blocks {
		typ, ok := byName[block[1]]
		if !ok {
			t.Errorf("docs/reference/api.md shows %s, which is no type of the API", block[1])
			continue
		}
		out := reflect.New(typ)
		dec := json.NewDecoder(strings.NewReader(block[2]))
		dec.DisallowUnknownFields()
		if err := dec.Decode(out.Interface()); err != nil {
			t.Errorf("example of %s: %v", block[1], err)
			continue
		}
		again, err := json.Marshal(out.Interface())
		if err != nil {
			t.Fatal(err)
		}
		var have, want any
		if err := json.Unmarshal([]byte(block[2]), &have); err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal(again, &want); err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(have, want) {
			t.Errorf("example of %s is not what would be sent:\n%s", block[1], again)
		}
	}
	if len(blocks) == 0 {
		t.Error("docs/reference/api.md has no example of a response")
	}
}
