package config

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"heartbeat/gossip/usertext"
	"heartbeat/gossip/usertext/yamltext"
)

// Walker reads the YAML tree of a configuration or service file, and collects every problem with its position.
// It visits no more keys once it has more than maxProblems.
type Walker struct {
	Problems []Problem

	file  string
	lines []string
}

// Walk parses a file. The root is nil if the file has no content or a syntax error.
func Walk(file string, data []byte) (*Walker, *yaml.Node) {
	w := &Walker{file: file}
	root, err := yamltext.Parse(data)
	if err != nil {
		at := &yamltext.Error{Message: err.Error()}
		errors.As(err, &at)
		w.Wrong(&yaml.Node{Line: at.Line, Column: at.Column}, "%s", at.Message)
	}
	text, _ := usertext.Decode(data) // Parse has reported the error
	w.lines = strings.Split(string(text), "\n")
	return w, root
}

// Place is the file, line and column of a node.
func (w *Walker) Place(at *yaml.Node) string {
	if at.Line == 0 {
		return w.file
	}
	return fmt.Sprintf("%s:%d:%d", w.file, at.Line, at.Column)
}

// Wrong records a problem at a node.
func (w *Walker) Wrong(at *yaml.Node, format string, args ...any) {
	err := fmt.Errorf(format, args...)
	if at.Line > 0 && at.Line <= len(w.lines) && len(w.Problems) < maxProblems { // a line may be the whole file
		if odd := yamltext.OddSpace(w.lines[at.Line-1]); odd != "" {
			err = fmt.Errorf("%w; %s", err, odd)
		}
	}
	w.Problems = append(w.Problems, Problem{Source: w.Place(at), Err: err, line: at.Line, column: at.Column})
}

// Fields visits the entries of a mapping. The name is prefix plus the key, in lower case and with _ for -.
func (w *Walker) Fields(what, prefix string, node *yaml.Node, visit func(name string, key, value *yaml.Node)) {
	w.mapping(what, node, func(key string) string { return prefix + Canonical(key) }, visit)
}

// Tags reads a mapping of text, and keeps the keys as they are written.
func (w *Walker) Tags(what string, node *yaml.Node, visit func(key *yaml.Node, text string)) {
	w.mapping(what, node, func(key string) string { return what + "." + key }, func(name string, key, value *yaml.Node) {
		if text, ok := w.Scalar(name, "string", value); ok {
			visit(key, text)
		}
	})
}

func (w *Walker) mapping(what string, node *yaml.Node, nameOf func(string) string, visit func(string, *yaml.Node, *yaml.Node)) {
	if yamltext.IsNull(node) {
		return // everything in it is commented out
	}
	if node.Kind != yaml.MappingNode {
		w.Wrong(node, "%s takes key: value pairs, not %s", what, yamltext.KindOf(node))
		return
	}
	seen := map[string]int{}
	for pair := range slices.Chunk(node.Content, 2) {
		if len(w.Problems) > maxProblems {
			return
		}
		switch key, name := pair[0], nameOf(pair[0].Value); {
		case key.Kind != yaml.ScalarNode || yamltext.IsNull(key):
			w.Wrong(key, "a key is a plain word, not %s", yamltext.KindOf(key))
		case seen[name] > 0:
			w.Wrong(key, "%s is given twice, first in line %d", name, seen[name])
		default:
			seen[name] = key.Line
			visit(name, key, pair[1])
		}
	}
}

// Scalar returns a value as it is written, so 010 and yes stay text. The setting's kind only words the error.
func (w *Walker) Scalar(name, kind string, node *yaml.Node) (string, bool) {
	switch {
	case yamltext.IsNull(node):
		w.Wrong(node, "%s has no value: give one, or remove the line to keep the default", name)
	case node.Kind != yaml.ScalarNode:
		w.Wrong(node, "%s takes %s, not %s", name, cmp.Or(kindNames[kind], "text"), yamltext.KindOf(node))
	default:
		return yamltext.Text(node), true
	}
	return "", false
}

var kindNames = map[string]string{
	"int": "a whole number", "bool": "true or false", "duration": "a duration such as 500ms, 2s or 1m30s",
	"list": "a list ([a, b])", "networks": "a list ([a, b])",
}
