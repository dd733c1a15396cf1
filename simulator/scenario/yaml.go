package scenario

import (
	"errors"
	"fmt"
	"slices"

	"go.yaml.in/yaml/v4"

	"heartbeat/gossip/usertext/yamltext"
)

// parseYAML reads one YAML document into a syntax tree. It returns nil after reporting why it cannot.
func parseYAML(data []byte, p *problems) *yaml.Node {
	top := position{source: p.source}
	if len(data) > MaxFileSize {
		p.addAt(top, "", fmt.Sprintf("the file is too large: %d bytes, the limit is %d", len(data), MaxFileSize))
		return nil
	}
	root, err := yamltext.Parse(data)
	if err != nil {
		message := err.Error()
		if at := (*yamltext.Error)(nil); errors.As(err, &at) {
			top.line, top.column, message = at.Line, at.Column, at.Message
		}
		p.addAt(top, "", message)
		return nil
	}
	if root == nil {
		p.addAt(top, "", "the file is empty: a scenario requires version, name and cluster")
	}
	return root
}

func nodePosition(source string, n *yaml.Node) position {
	return position{source: source, line: n.Line, column: n.Column}
}

// entry is a key of a mapping with its value.
type entry struct{ key, value *yaml.Node }

// entries returns the keys and values of a mapping. ok is false when n is none.
func entries(n *yaml.Node) (values []entry, ok bool) {
	if n.Kind != yaml.MappingNode {
		return nil, false
	}
	for pair := range slices.Chunk(n.Content, 2) {
		values = append(values, entry{pair[0], pair[1]})
	}
	return values, true
}

// scalar returns the text of a scalar. ok is false when n is none, or null.
func scalar(n *yaml.Node) (text string, ok bool) {
	return n.Value, n.Kind == yaml.ScalarNode && !yamltext.IsNull(n)
}

// kind names what n is, for an error.
func kind(n *yaml.Node) string {
	switch {
	case yamltext.IsNull(n):
		return "nothing"
	case n.Kind == yaml.MappingNode:
		return "a mapping"
	case n.Kind == yaml.SequenceNode:
		return "a list"
	}
	return fmt.Sprintf("%q", n.Value)
}
