package deptest

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

func existingTests(t *testing.T, tree fs.FS) map[string]bool {
	declaration := regexp.MustCompile(`\nfunc ((?:Test|Fuzz)\w+)\(`)
	exists := map[string]bool{}
	err := fs.WalkDir(tree, ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := fs.ReadFile(tree, path)
		for _, m := range declaration.FindAllSubmatch(source, -1) {
			exists[string(m[1])] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return exists
}

func TestReleaseOnlyTestsExist(t *testing.T) {
	tree := os.DirFS(root(t))
	list, err := fs.ReadFile(tree, ".ci/release-only")
	if err != nil {
		t.Fatal(err)
	}
	exists := existingTests(t, tree)
	for _, name := range regexp.MustCompile(`(?m)^[^#\n].*`).FindAllString(string(list), -1) {
		if !exists[name] {
			t.Errorf(".ci/release-only names %s, which does not exist", name)
		}
	}
}

// Renaming or deleting a test must not leave a documented guarantee without one.
func TestGuaranteesNameExistingTests(t *testing.T) {
	tree := os.DirFS(root(t))
	exists := existingTests(t, tree)
	page, err := fs.ReadFile(tree, "docs/reference/guarantees.md")
	if err != nil {
		t.Fatal(err)
	}
	guarantees := strings.Split(string(page), "\n\n**")[1:]
	if len(guarantees) < 10 {
		t.Fatal("docs/reference/guarantees.md has too few paragraphs in bold")
	}
	reference := regexp.MustCompile(`\b(?:Test|Fuzz)[A-Z]\w*`)
	for _, guarantee := range guarantees {
		names := reference.FindAllString(guarantee, -1)
		if len(names) == 0 {
			t.Errorf("this guarantee names no test: %s", guarantee)
		}
		for _, name := range names {
			if !exists[name] {
				t.Errorf("docs/reference/guarantees.md names %s, which does not exist", name)
			}
		}
	}
}
