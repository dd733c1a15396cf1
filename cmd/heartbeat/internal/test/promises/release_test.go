package promises

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestReleaseIsPinned enforces the release procedure of CONTRIBUTING.md.
func TestReleaseIsPinned(t *testing.T) {
	_, out, _ := heartbeat(t, "version")
	version := strings.Fields(out)[1]
	if _, err := os.Stat(filepath.Join("testdata", "lists", version)); err != nil {
		t.Errorf("release %s has no promises: rename testdata/lists/next to %[1]s", version)
	}
	if _, err := os.Stat(old(version + "/record.sh")); err != nil {
		t.Errorf("release %s has no samples: write and run testdata/old/%[1]s/record.sh", version)
	}
	if !slices.ContainsFunc(glob(t, "*_test.go"), func(file string) bool {
		return strings.Contains(string(read(t, file)), `old("`+version+"/")
	}) {
		t.Errorf("no test opens the samples in testdata/old/%s", version)
	}
	unreleased, _ := filepath.Glob("testdata/lists/next/*") // the pattern is valid
	section := regexp.MustCompile(`(?m)^## (\S+)`).FindSubmatch(read(t, "../../../../../CHANGELOG.md"))
	if first := string(section[1]); first != "Unreleased" && len(unreleased) > 0 {
		t.Errorf("CHANGELOG.md begins with %s, but %v are unreleased: pin them, or add the section Unreleased", first, unreleased)
	}
}
