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

// guaranteeTests returns the entries of testdata/guarantees.txt: the first words of a guarantee, and its tests.
func guaranteeTests(t *testing.T) map[string][]string {
	list, err := os.ReadFile("testdata/guarantees.txt")
	if err != nil {
		t.Fatal(err)
	}
	entry := regexp.MustCompile(`(?m)^([^#\s].*)\n((?:\t.*\n)*)`)
	reference := regexp.MustCompile(`\b(?:Test|Fuzz)[A-Z]\w*`)
	tests := map[string][]string{}
	for _, m := range entry.FindAllStringSubmatch(string(list), -1) {
		tests[m[1]] = append(tests[m[1]], reference.FindAllString(m[2], -1)...)
	}
	return tests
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
	markup := regexp.MustCompile(`\]\([^)]*\)|[\[*]`)
	for i, guarantee := range guarantees {
		guarantees[i] = strings.Join(strings.Fields(markup.ReplaceAllString(guarantee, "")), " ")
	}
	tested := map[string]bool{}
	for firstWords, names := range guaranteeTests(t) {
		matches := 0
		for _, guarantee := range guarantees {
			if strings.HasPrefix(guarantee, firstWords) {
				matches++
				tested[guarantee] = len(names) > 0
			}
		}
		if matches != 1 {
			t.Errorf("testdata/guarantees.txt has %q, with which %d guarantees begin instead of one", firstWords, matches)
		}
		for _, name := range names {
			if !exists[name] {
				t.Errorf("testdata/guarantees.txt names %s, which does not exist", name)
			}
		}
	}
	for _, guarantee := range guarantees {
		if !tested[guarantee] {
			t.Errorf("testdata/guarantees.txt names no test for this guarantee: %s", guarantee)
		}
	}
}
