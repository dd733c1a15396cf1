package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAnotherRuntimeIsRefused(t *testing.T) {
	source, out := t.TempDir(), filepath.Join(t.TempDir(), "overlay")
	files := map[string]string{}
	for _, e := range edits {
		files[e.file] += e.old
		if strings.Count(e.old, "\n") != strings.Count(e.new, "\n") {
			t.Errorf("the edit of %q moves lines", e.old)
		}
	}
	put := func(name, text string) {
		if err := os.MkdirAll(filepath.Join(source, filepath.Dir(name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(source, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for name, text := range files {
		put(name, text)
	}
	for _, text := range []string{"", files["runtime/select.go"] + files["runtime/select.go"]} {
		put("runtime/select.go", text)
		if _, err := write(source, out); !errors.Is(err, errMismatch) || !strings.Contains(err.Error(), "runtime/select.go") {
			t.Errorf("got %v, want a mismatch in select.go", err)
		}
		if _, err := os.Stat(out); err == nil {
			t.Error("a partial overlay was written")
		}
	}
	put("runtime/select.go", files["runtime/select.go"])
	if _, err := write(source, out); err != nil {
		t.Error(err)
	}
}
