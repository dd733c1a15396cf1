package deptest

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Every relative link in the manual leads to a file, and to a heading if it names one.
func TestManualLinks(t *testing.T) {
	code, link := regexp.MustCompile("(?ms)^```.*?^```"), regexp.MustCompile(`\]\(([^):# ]*)(?:#([^)]*))?\)`)
	heading, punctuation := regexp.MustCompile(`(?m)^#+ (.*)`), regexp.MustCompile(`[^\w -]`)
	prose := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return code.ReplaceAllString(string(text), "")
	}
	for _, dir := range []string{".", "docs", "docs/*", "cmd/blobstore"} {
		pages, err := filepath.Glob(filepath.Join(root(t), dir, "*.md"))
		if len(pages) == 0 {
			t.Fatalf("no pages in %s: %v", dir, err)
		}
		for _, page := range pages {
			for _, m := range link.FindAllStringSubmatch(prose(page), -1) {
				target, anchor := page, m[2]
				if m[1] != "" {
					target = filepath.Join(filepath.Dir(page), m[1])
				}
				matches := func(h []string) bool {
					return strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-") == anchor
				}
				if _, err := os.Stat(target); err != nil {
					t.Errorf("%s: %v", page, err)
				} else if anchor != "" && !slices.ContainsFunc(heading.FindAllStringSubmatch(prose(target), -1), matches) {
					t.Errorf("%s: %s has no heading #%s", page, filepath.Base(target), anchor)
				}
			}
		}
	}
}
