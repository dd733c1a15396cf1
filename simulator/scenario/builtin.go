package scenario

import (
	"bytes"
	"embed"
	"path"
	"slices"
	"strings"

	"heartbeat/gossip/usertext"
)

//go:embed builtin/*.yaml
var builtinFiles embed.FS

// Builtin is a scenario that comes with the program.
type Builtin struct {
	// Name is what [Read] knows it by.
	Name string
	// Teaches is what one learns from it: the comment at the head of its file.
	Teaches string
	// Data is the file.
	Data []byte
}

// Builtins returns the built-in scenarios by name.
func Builtins() []Builtin {
	entries, err := builtinFiles.ReadDir("builtin")
	if err != nil {
		return nil
	}
	var all []Builtin
	for _, entry := range entries {
		if b, ok := builtin(strings.TrimSuffix(entry.Name(), ".yaml")); ok {
			all = append(all, b)
		}
	}
	return all
}

// aliases are further names of built-in scenarios.
var aliases = map[string]string{"partition-halves": "halves"}

// builtin returns the built-in scenario of that name.
func builtin(name string) (Builtin, bool) {
	if other, ok := aliases[name]; ok {
		name = other
	}
	if strings.ContainsAny(name, "./\\") {
		return Builtin{}, false
	}
	data, err := builtinFiles.ReadFile(path.Join("builtin", name+".yaml"))
	if err != nil {
		return Builtin{}, false
	}
	return Builtin{Name: name, Teaches: headComment(data), Data: data}, true
}

// builtinNames returns the names of the built-in scenarios, sorted.
func builtinNames() []string {
	var names []string
	for _, b := range Builtins() {
		names = append(names, b.Name)
	}
	slices.Sort(names)
	return names
}

// suggestBuiltins names the scenarios that have a word in their name or first paragraph, or else one with a similar name.
func suggestBuiltins(word string) string {
	const most, list = 8, "`heartbeat simulate list` describes all"
	stem := strings.TrimSuffix(strings.ToLower(word), "s")
	var related []string
	for _, b := range Builtins() {
		paragraph, _, _ := bytes.Cut(b.Data, []byte("\n#\n"))
		if strings.Contains(b.Name+" "+strings.ToLower(headComment(paragraph)), stem) {
			related = append(related, b.Name)
		}
	}
	if len(related) > 0 && len(related) <= most {
		return "try " + strings.Join(related, ", ") + "; " + list
	}
	if near := usertext.Nearest(word, builtinNames()); near != "" {
		return "try " + near + "; " + list
	}
	return list
}

// headComment returns the comment that a file begins with, as one line.
func headComment(data []byte) string {
	var words []string
	for line := range strings.Lines(string(data)) {
		text, ok := strings.CutPrefix(line, "#")
		if !ok {
			break
		}
		words = append(words, strings.Fields(text)...)
	}
	return strings.Join(words, " ")
}
