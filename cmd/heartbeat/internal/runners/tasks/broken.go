package tasks

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip/usertext"
)

// brokenFile is a task file with a mistake. Its claims may be unknown, as after a syntax error.
type brokenFile struct {
	path string
	text string // empty if it cannot be read
}

var comment = usertext.Pattern(`(?m)(^|\s)#.*$`)

// mayClaim guesses from the text whether the file declares what another file claims. Without a text, it goes by the
// names: shop.old.yaml may be a copy of shop.yaml.
func (b brokenFile) mayClaim(c claim, file string) bool {
	if strings.TrimSpace(b.text) == "" {
		stem := func(path string) string { name, _, _ := strings.Cut(filepath.Base(path), "."); return name }
		return stem(b.path) == stem(file)
	}
	kind, value, _ := strings.Cut(strings.TrimPrefix(c.what, "the "), " ")
	pattern := `(^|[\s"'\[{,])` + regexp.QuoteMeta(value)
	switch kind {
	case "name":
		pattern += `["']?\s*(:|\{|(?m:$))`
	case "address":
		pattern += `($|[/\s"',\]}])`
	default:
		pattern += `($|[\s"',}])`
	}
	found, _ := regexp.MatchString(pattern, b.text) // a value that is not UTF-8 matches nothing
	return found
}

// shadowed adds to names the tasks that a broken file may declare too, so that a mistake in shop.yaml does not start
// the tasks of shop.old.yaml. claims are by file.
func shadowed(broken []brokenFile, files []string, claims map[string][]claim, names map[string]bool) (problems []config.Problem) {
	for _, b := range broken {
		b.text = comment().ReplaceAllString(b.text, "")
		for _, file := range files {
			for _, c := range claims[file] {
				if file != b.path && !names[c.task] && b.mayClaim(c, file) {
					names[c.task] = true
					problems = append(problems, config.Problem{Source: c.place, Err: fmt.Errorf(
						"task %.63s is not loaded, because the invalid file %s may declare it too; fix or remove that file", c.task, b.path)})
				}
			}
		}
	}
	return problems
}
