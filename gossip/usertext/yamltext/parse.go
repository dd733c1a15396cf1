// Package yamltext parses YAML 1.2 with the core schema, in any encoding that package usertext accepts. It returns a
// tree that keeps each scalar's text, so the caller decides its type: a version written as 1.10 does not become 1.1.
package yamltext

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"go.yaml.in/yaml/v4"

	"heartbeat/gossip/usertext"
)

// Error is a syntax error in a YAML file.
type Error struct {
	// Line and Column count from 1; 0 when it is about the file as a whole.
	Line, Column int
	// Message says what is wrong and, where it can, how to put it right.
	Message string
}

func (e *Error) Error() string {
	if e.Line == 0 {
		return e.Message
	}
	return fmt.Sprintf("line %d, column %d: %s", e.Line, e.Column, e.Message)
}

// version is a line that tells the version of YAML, which the library refuses
// unless it is 1.1.
var version = usertext.Pattern(`\A((?:[ \t]*(?:#.*)?\n)*)%(YAML[ \t]+1\.[0-9]+)`)

// Parse parses the single document in data. It returns nil if there are only comments or white space. The tree has only
// mappings, sequences and scalars: each alias is replaced by its value, at the alias's position. Errors have the type
// *Error.
func Parse(data []byte) (root *yaml.Node, err error) {
	text, err := usertext.Decode(data)
	if err != nil {
		return nil, &Error{Message: err.Error()}
	}
	// The library has met few hostile files: what would be its panic is an error of the file.
	defer func() {
		if r := recover(); r != nil {
			root, err = nil, &Error{Message: fmt.Sprintf("it is not valid YAML: the parser failed: %v", r)}
		}
	}()
	loader, err := yaml.NewLoader(bytes.NewReader(version().ReplaceAll(fromJSON(text), []byte("$1#$2"))))
	if err != nil {
		return nil, &Error{Message: err.Error()}
	}
	for {
		var document yaml.Node
		if err := loader.Load(&document); errors.Is(err, io.EOF) {
			return root, nil
		} else if err != nil {
			return nil, syntaxError(text, err)
		}
		body := &document
		if body.Kind == yaml.DocumentNode && len(body.Content) > 0 {
			body = body.Content[0]
		}
		switch {
		case IsNull(body):
		case root != nil:
			return nil, at(body, "a second YAML document begins here: a file can have only one")
		default:
			root = body
			if _, err := (&reader{sizes: map[*yaml.Node]size{}, maxBytes: 2*len(text) + maxAliasBytes}).tidy(root); err != nil {
				return nil, err
			}
		}
	}
}

// IsNull tells whether a node stands for no value.
func IsNull(n *yaml.Node) bool {
	return n == nil || n.Kind == 0 || n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null"
}

// Text returns a scalar's text as written. A block scalar loses its trailing newlines, which are rarely intended.
func Text(n *yaml.Node) string {
	if n.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0 {
		return strings.TrimRight(n.Value, "\n")
	}
	return n.Value
}

func at(n *yaml.Node, format string, args ...any) *Error {
	return &Error{Line: n.Line, Column: n.Column, Message: fmt.Sprintf(format, args...)}
}

// Bounds of what aliases make of a file. Its own text, which escapes can lengthen by half, never reaches the second.
const (
	maxValues     = 1 << 18
	maxAliasBytes = 4 << 20
)

// size is what a node holds with its aliases expanded.
type size struct{ values, bytes int }

// reader makes the tree of a file what Parse promises.
type reader struct {
	// sizes has each node that was seen; zero while it is being counted.
	sizes    map[*yaml.Node]size
	maxBytes int
}

// coreTags are the tags of the core schema, and those that the library gives to
// dates and to "<<", which are text there.
var coreTags = map[string]bool{
	"!!str": true, "!!int": true, "!!float": true, "!!bool": true, "!!null": true, "!!seq": true, "!!map": true, "!!timestamp": true, "!!merge": true, "!": true,
}

// tidy returns the size of a node.
func (r *reader) tidy(n *yaml.Node) (size, error) {
	if known, seen := r.sizes[n]; seen {
		if known.values == 0 {
			return size{}, at(n, "an alias refers to a value that contains it")
		}
		return known, nil
	}
	r.sizes[n] = size{}
	switch tag := n.ShortTag(); {
	case tag == "!!merge" && n.Style == 0:
		return size{}, at(n, "merge keys (<<) are not supported: write out the merged keys")
	case !coreTags[tag]:
		return size{}, at(n, "the tag %s is not supported: remove it", tag)
	}
	if n.Kind == yaml.MappingNode && n.Style&yaml.FlowStyle != 0 {
		splitKeys(n)
	}
	total := size{1, len(n.Value)}
	for i, child := range n.Content {
		target := child
		if child.Kind == yaml.AliasNode {
			target = child.Alias
		}
		within, err := r.tidy(target)
		if err != nil {
			return size{}, err
		}
		if target != child {
			here := *target
			here.Line, here.Column = child.Line, child.Column
			n.Content[i] = &here
		}
		if total.values += within.values; total.values > maxValues {
			return size{}, at(child, "the file has more than %d values", maxValues)
		}
		if total.bytes += within.bytes; total.bytes > r.maxBytes {
			return size{}, at(child, "aliases add more than %d MiB to the file: use fewer or smaller ones", maxAliasBytes>>20)
		}
	}
	r.sizes[n] = total
	return total, nil
}

// splitKeys reads {interval:2s} as {interval: 2s}. To YAML it is a long key
// without a value, which nobody means.
func splitKeys(n *yaml.Node) {
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		name, text, both := strings.Cut(key.Value, ":")
		if !both || name == "" || key.Kind != yaml.ScalarNode || key.Style != 0 || value.Kind != yaml.ScalarNode || value.Value != "" || value.Style != 0 {
			continue
		}
		changed := *key
		changed.Value, changed.Tag = name, ""
		n.Content[i] = &changed
		n.Content[i+1] = &yaml.Node{Kind: yaml.ScalarNode, Value: text, Line: key.Line, Column: key.Column + len(name) + 1}
	}
}

// KindOf describes a node's kind, for error messages.
func KindOf(node *yaml.Node) string {
	switch {
	case IsNull(node):
		return "nothing"
	case node.Kind == yaml.MappingNode:
		return "key: value pairs"
	case node.Kind == yaml.SequenceNode:
		return "a list"
	}
	return fmt.Sprintf("the text %.80q", node.Value)
}
