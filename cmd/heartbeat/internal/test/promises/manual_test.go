package promises

import (
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// promisedPackages are those in the table of docs/go/embedding.md.
var promisedPackages = []string{
	"gossip", "membership", "gossip/httpapi", "gossip/memberlist", "simulator", "simulator/gossiptest",
}

var (
	goBlock       = regexp.MustCompile("(?s)```go\n.*?```")
	codeSpan      = regexp.MustCompile("`[^`\n]+`")
	goSelector    = regexp.MustCompile("`\\w+\\.[A-Z][a-z]")
	exampleLink   = regexp.MustCompile(`\]\(([^)]*(?:/example\w*|/blobstore/\w+)\.go|\w+\.go)\)`)
	exportedName  = regexp.MustCompile(`\b[A-Z]\w*`)
	qualifiedName = regexp.MustCompile(`\b[a-z]+\.[A-Z]\w*`)
	usedName      = regexp.MustCompile(`\w*\.[A-Z]\w*|\b[A-Z]\w*:`) // a selector, or a key in a literal
)

// manualNames returns the exported identifiers in the manual's Go code, in the examples that it links to, and in the
// code spans of the pages and lines about Go. One that follows a package's name is also there with that name.
func manualNames(t *testing.T, root string) map[string]bool {
	t.Helper()
	var code []string
	collect := func(file string, _ fs.DirEntry, err error) error {
		section := filepath.Base(filepath.Dir(file))
		if err != nil || filepath.Ext(file) != ".md" || section == "dev" || filepath.Base(file) == "upgrade.md" {
			return err
		}
		page := string(read(t, file))
		code = append(code, goBlock.FindAllString(page, -1)...)
		for line := range strings.Lines(page) {
			if section == "go" || section == "blobstore" || goSelector.MatchString(line) {
				code = append(code, codeSpan.FindAllString(line, -1)...)
			}
		}
		for _, link := range exampleLink.FindAllStringSubmatch(page, -1) {
			example := read(t, filepath.Join(filepath.Dir(file), link[1]))
			code = append(code, usedName.FindAllString(string(example), -1)...)
		}
		return nil
	}
	for _, pages := range []string{"docs", "cmd/blobstore/README.md"} {
		if err := filepath.WalkDir(filepath.Join(root, pages), collect); err != nil {
			t.Fatal(err)
		}
	}
	names := map[string]bool{}
	for _, pattern := range []*regexp.Regexp{exportedName, qualifiedName} {
		for _, name := range pattern.FindAllString(strings.Join(code, " "), -1) {
			names[name] = true
		}
	}
	return names
}

// pinned selects the entries of a surface that carry a promise:
//
//   - every field that has a JSON name
//   - all of gossip/memberlist, which mirrors upstream
//   - the shown names of the promised packages, the types that they lead to, and those types' constants and shown
//     fields and methods
func pinned(surface []string, shown map[string]bool) []string {
	keys := map[string]bool{}
	for before := -1; len(keys) > before; {
		before = len(keys)
		for _, entry := range surface {
			key, rest, _ := strings.Cut(entry, " ")
			dot := strings.LastIndex(key, ".")
			owner, name := key[:dot], key[dot+1:]
			isShown := shown[name] && (keys[owner] || owner == "gossip") // the manual often omits that package's name
			if slices.Contains(promisedPackages, owner) && shown[path.Base(key)] {
				isShown = true
			}
			constant, isConstant := strings.CutPrefix(rest, "const ")
			typ, _, _ := strings.Cut(constant, " ")
			isValue := isConstant && keys[typ] && typ != "time.Duration"
			if keys[key] || isShown || isValue || strings.HasPrefix(key, "gossip/memberlist.") {
				keys[key] = true
				for _, label := range typeLabel.FindAllString(rest, -1) {
					keys[label] = true
				}
			}
		}
	}
	for _, entry := range surface {
		if f := strings.Fields(entry); strings.HasSuffix(f[1], "json") {
			keys[f[0]] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(surface), func(entry string) bool { return !keys[strings.Fields(entry)[0]] })
}

func TestPinnedFollowsTheManual(t *testing.T) {
	want := []string{
		"gossip.Start func func(time.Duration) (*gossip.Node)",
		"gossip.Node type struct",
		"gossip.Node.State pointer-method func() (~peers.State)",
		"~peers.State type uint8",
		"gossip.Alive const ~peers.State = 1",
		"gossip/memberlist.Create func func()",
		"trace.Line.At field int",
		"trace.Line.At json at",
	}
	others := []string{
		"gossip.Node.Component pointer-method func()",
		"gossip.Timeout const time.Duration = 1",
		"gossip.Stats.State field int",
		"wire.Start func func()",
	}
	if got := pinned(slices.Concat(others, want), map[string]bool{"Start": true, "State": true}); !slices.Equal(got, want) {
		t.Errorf("pinned:\n%s", strings.Join(got, "\n"))
	}
}
