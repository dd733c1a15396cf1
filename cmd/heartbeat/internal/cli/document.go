package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"heartbeat/cmd/heartbeat/internal/base/daemonlog"
	"heartbeat/cmd/heartbeat/internal/base/plaintext"
	"heartbeat/gossip/usertext"
)

// The formats of answers.
const (
	formatTable = "table"
	formatWide  = "wide"
	formatText  = "text"
	formatJSON  = "json"
	formatJSONL = "jsonl"
	formatYAML  = "yaml"
	formatNames = "names"
)

// document writes v as one JSON or YAML document, with the same field names in
// both.
func (a *app) document(format string, v any) error {
	data, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return fmt.Errorf("cannot encode the response: %w", err)
	}
	if format != formatYAML {
		return a.print(plaintext.EscapeJSON(data) + "\n")
	}
	text, err := toYAML(data)
	if err != nil {
		return fmt.Errorf("cannot encode the response: %w", err)
	}
	return a.print(text + "\n")
}

// jsonLine writes v as one line.
func (a *app) jsonLine(v any) error {
	data, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("cannot encode the response: %w", err)
	}
	return a.print(plaintext.EscapeJSON(data) + "\n")
}

// toYAML turns a JSON document into YAML and keeps the order of the fields.
func toYAML(data []byte) (string, error) {
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.UseNumber()
	node, err := yamlNode(dec)
	if err != nil {
		return "", err
	}
	text, err := yaml.Dump(node, yaml.WithV4Defaults(), yaml.WithLineWidth(-1), yaml.WithQuotePreference(yaml.QuoteDouble))
	// The library escapes control characters but not format characters. yamlNode has put both in double quotes.
	escape := func(char string) string { return strings.Trim(strconv.QuoteToASCII(char), `"`) }
	return formatChar().ReplaceAllStringFunc(strings.TrimSuffix(string(text), "\n"), escape), err
}

var (
	formatChar = usertext.Pattern(`\p{Cf}`)
	// needsQuotes matches text that is unsafe on a terminal, and text that YAML 1.1 reads as another type.
	needsQuotes = usertext.Pattern(`[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]|^(?i:y|n|yes|no|on|off|<<|=|[-+]?\d[\d_]*(:[0-5]?\d)+(\.[\d_]*)?)$`)
)

// yamlNode reads the next JSON value.
func yamlNode(dec *json.Decoder) (*yaml.Node, error) {
	token, err := dec.Token()
	node := &yaml.Node{Kind: yaml.ScalarNode, Value: fmt.Sprint(token)}
	switch v := token.(type) {
	case nil:
		node.Value = "null"
	case string:
		if node.Tag = "!!str"; needsQuotes().MatchString(v) {
			node.Style = yaml.DoubleQuotedStyle
		}
	case json.Delim:
		node = &yaml.Node{Kind: map[json.Delim]yaml.Kind{'{': yaml.MappingNode, '[': yaml.SequenceNode}[v]}
		for dec.More() {
			child, err := yamlNode(dec)
			if err != nil {
				return nil, err
			}
			node.Content = append(node.Content, child)
		}
		_, err = dec.Token()
	}
	return node, err
}

// note tells on stderr what the answer alone would leave out. What others chose must
// be clean.
func (a *app) note(format string, args ...any) {
	text := newTerminal(a.stderr).wrap("note: " + fmt.Sprintf(format, args...) + "\n")
	fmt.Fprint(a.stderr, daemonlog.Warning.Mark(a.stderr, text))
}

// print writes text as it is.
func (a *app) print(text string) error {
	_, err := a.stdout.Write([]byte(text))
	return err
}

// printNames writes one name per line.
func (a *app) printNames(names []string) error {
	var b strings.Builder
	for _, name := range names {
		b.WriteString(clean(name) + "\n")
	}
	return a.print(b.String())
}

// show writes v if the format is JSON or YAML, and otherwise its text for people.
func (a *app) show(format string, v any, text string) error {
	if format == formatJSON || format == formatYAML {
		return a.document(format, v)
	}
	return a.print(text)
}
