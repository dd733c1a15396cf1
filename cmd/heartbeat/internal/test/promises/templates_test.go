//go:build unix

package promises

import (
	"path/filepath"
	"reflect"
	"testing"
	"text/template"

	"heartbeat/cmd/heartbeat/internal/discovery/render"
)

// testTemplates pins the functions and fields of `heartbeat render`, and the output of a template that uses them.
func testTemplates(t *testing.T, a *agent) {
	var offered []string
	for _, word := range literals(syntax(t, "/internal/discovery/render"), `[a-zA-Z]\w*`) {
		_, plain := template.New("").Parse("{{" + word + "}}")
		if _, err := render.Parse("t", "{{"+word+"}}"); err == nil && plain != nil {
			offered = append(offered, "func "+word)
		}
	}
	instance := reflect.TypeFor[render.Instance]()
	for _, field := range reflect.VisibleFields(instance) {
		if field.IsExported() {
			offered = append(offered, "instance ."+field.Name)
		}
	}
	for method := range instance.Methods() {
		offered = append(offered, "instance ."+method.Name)
	}
	keep(t, "templates", offered, among(offered))

	out := filepath.Join(t.TempDir(), "out")
	a.run(t, "render --once "+old("f3e54e8/render.tmpl")+" "+out)
	if got, want := string(read(t, out)), "n1 127.0.0.1:8080 127.0.0.1 8080 passing 7 v2\n[::1]:8086\ndraining\n0\n"; got != want {
		t.Errorf("rendered %q, want %q", got, want)
	}
}
