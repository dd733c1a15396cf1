package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRender(t *testing.T) {
	root := t.TempDir()
	for name, text := range map[string]string{
		"NOTICE": "notice", "license.go": "source", "linked/deep/a.go": "source", "linked/COPYING.txt": "inner terms",
		"unused/LICENSE": "other terms",
	} {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := render([]module{{name: "m v1", root: root}}); err == nil || !strings.Contains(err.Error(), "m v1 has no license") {
		t.Errorf("a module with only a notice: %v", err)
	}
	out, err := render([]module{{name: "m v1", root: root, dirs: []string{filepath.Join(root, "linked", "deep")}}})
	if err != nil {
		t.Fatal(err)
	}
	text := strings.TrimPrefix(string(out), preface)
	for part, want := range map[string]bool{
		"m v1: NOTICE": true, "m v1: linked/COPYING.txt": true, "inner terms": true, "other terms": false, "source": false, root: false,
	} {
		if strings.Contains(text, part) != want {
			t.Errorf("contains %q: %v\n%s", part, !want, text)
		}
	}
}
