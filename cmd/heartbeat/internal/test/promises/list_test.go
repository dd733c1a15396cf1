// Package promises pins the product's public interfaces and stored formats.
//
// testdata/lists has one directory per release, which is never edited, and "next" for what was added since. The tests
// fail when a listed entry no longer holds, and when the product offers something that is not listed.
//
//	go test ./cmd/heartbeat/internal/test/promises -update
//
// appends new entries to "next". It never removes one: delete an unreleased entry by hand. At a release, rename "next"
// to the version.
//
// testdata/old has files that released versions wrote or accepted. A new stored format needs a sample there.
package promises

import (
	"errors"
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "append unlisted entries to testdata/lists/next; nothing is ever removed")

// keep fails for each entry of the named list that is broken, and for each offered entry that is not listed.
func keep(t *testing.T, name string, offered []string, broken func(promise string) error) {
	t.Helper()
	for _, file := range lists(t, name) {
		holds(t, file, broken)
	}
	promised := entries(t, lists(t, name)...)
	unlisted := slices.DeleteFunc(distinct(offered), func(entry string) bool { return slices.Contains(promised, entry) })
	if len(unlisted) == 0 {
		return
	}
	text := strings.Join(unlisted, "\n") + "\n"
	if !*update {
		t.Errorf("public, but not in the %q list:\n%s"+
			"If users may rely on this, run: go test ./cmd/heartbeat/internal/test/promises -update", name, text)
		return
	}
	for _, entry := range unlisted {
		if err := broken(entry); err != nil {
			t.Errorf("%q is offered, but does not work: %v", entry, err)
		}
	}
	if t.Failed() {
		return // the new entries may be the incompatible forms of broken ones
	}
	next := filepath.Join("testdata", "lists", "next", name+".txt")
	before, err := os.ReadFile(next)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	write(t, next, []byte(strings.TrimLeft(strings.TrimSpace(string(before))+"\n"+text, "\n")))
}

// holds fails for each entry of the file that is broken.
func holds(t *testing.T, file string, broken func(promise string) error) {
	t.Helper()
	advice := "it was released: keep it, or give the changelog its upgrade step"
	if filepath.Base(filepath.Dir(file)) == "next" {
		advice = "it is unreleased: delete the line if the change is intended"
	}
	for _, promise := range entries(t, file) {
		if err := broken(promise); err != nil {
			t.Errorf("promised in %s and broken: %s\n\t%v (%s)", file, promise, err, advice)
		}
	}
}

func lists(t *testing.T, name string) []string { return glob(t, "testdata", "lists", "*", name+".txt") }

func entries(t *testing.T, files ...string) []string {
	t.Helper()
	var all []string
	for _, file := range files {
		for line := range strings.Lines(string(read(t, file))) {
			if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
				all = append(all, line)
			}
		}
	}
	return all
}

// among returns a check that requires each promise to be one of the offered entries.
func among(offered []string) func(string) error {
	return func(promise string) error {
		if !slices.Contains(offered, promise) {
			return errors.New("it is gone or has changed")
		}
		return nil
	}
}
