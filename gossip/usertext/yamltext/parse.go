// Package yamltext reads YAML files as people and tools write them: everything
// of YAML 1.2 with the core schema, however the file was saved. It returns a tree
// with the text of each value, so that its reader, who knows what is wanted in
// each place, says what the text means: no version is 1.1 here that was typed 1.10.
package yamltext

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v4"

	"heartbeat/gossip/usertext"
)

// Error is what makes a file unreadable.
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
var version = regexp.MustCompile(`\A((?:[ \t]*(?:#.*)?\n)*)%(YAML[ \t]+1\.[0-9]+)`)

// Parse reads the one document of a file. It is nil when there is nothing in it,
// be it for comments. In the tree there are mappings, sequences and scalars only:
// an alias is what it stands for, at its own place. Its error is an *Error.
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
	loader, err := yaml.NewLoader(bytes.NewReader(version.ReplaceAll(fromJSON(text), []byte("$1#$2"))))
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
			if _, err := (&reader{sizes: map[*yaml.Node]int{}}).tidy(root); err != nil {
				return nil, err
			}
		}
	}
}

// IsNull tells whether a node stands for no value.
func IsNull(n *yaml.Node) bool {
	return n == nil || n.Kind == 0 || n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null"
}

// Text returns the text of a scalar as it is written. A block of text has lost the
// end of its last line, which people seldom mean.
func Text(n *yaml.Node) string {
	if n.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0 {
		return strings.TrimRight(n.Value, "\n")
	}
	return n.Value
}

func at(n *yaml.Node, format string, args ...any) *Error {
	return &Error{Line: n.Line, Column: n.Column, Message: fmt.Sprintf(format, args...)}
}

// maxValues bounds what aliases make of a file.
const maxValues = 1 << 18

// reader makes the tree of a file what Parse promises.
type reader struct {
	// sizes has the number of values in each node that was seen; 0 while it is
	// being counted.
	sizes map[*yaml.Node]int
}

// coreTags are the tags of the core schema, and those that the library gives to
// dates and to "<<", which are text there.
var coreTags = map[string]bool{
	"!!str": true, "!!int": true, "!!float": true, "!!bool": true, "!!null": true, "!!seq": true, "!!map": true, "!!timestamp": true, "!!merge": true, "!": true,
}

// tidy returns the number of values in a node.
func (r *reader) tidy(n *yaml.Node) (int, error) {
	if size, seen := r.sizes[n]; seen {
		if size == 0 {
			return 0, at(n, "an alias refers to a value that contains it")
		}
		return size, nil
	}
	r.sizes[n] = 0
	switch tag := n.ShortTag(); {
	case tag == "!!merge" && n.Style == 0:
		return 0, at(n, "merge keys (<<) are not supported: write out the merged keys")
	case !coreTags[tag]:
		return 0, at(n, "the tag %s is not supported: remove it", tag)
	}
	if n.Kind == yaml.MappingNode && n.Style&yaml.FlowStyle != 0 {
		splitKeys(n)
	}
	size := 1
	for i, child := range n.Content {
		target := child
		if child.Kind == yaml.AliasNode {
			target = child.Alias
		}
		within, err := r.tidy(target)
		if err != nil {
			return 0, err
		}
		if target != child {
			here := *target
			here.Line, here.Column = child.Line, child.Column
			n.Content[i] = &here
		}
		if size += within; size > maxValues {
			return 0, at(child, "the file has more than %d values", maxValues)
		}
	}
	r.sizes[n] = size
	return size, nil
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

// KindOf names what a node is, for messages that say what should stand there instead.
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
