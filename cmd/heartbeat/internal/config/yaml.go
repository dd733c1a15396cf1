package config

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"heartbeat/gossip"
	"heartbeat/gossip/usertext"
	"heartbeat/gossip/usertext/setting"
	"heartbeat/gossip/usertext/yamltext"
)

// InstancesKey holds service definitions. It is not a setting: only the file can give it.
const InstancesKey = "services.instances"

// Section is a part of the configuration file that another package interprets. The zero value is an absent section.
type Section struct {
	File  string
	lines []string
	node  *yaml.Node
}

// Walk is like the function Walk, for the section.
func (s Section) Walk() (*Walker, *yaml.Node) { return &Walker{file: s.File, lines: s.lines}, s.node }

// parse reads the YAML of a file. Everything that is wrong is reported, with
// its place; only a syntax error ends the reading at once.
func parse(file string, data []byte) ([]assignment, Section, []Problem) {
	w, root := Walk(file, data)
	r := &reader{Walker: w}
	r.section("a configuration", "", root)
	return r.given, r.instances, r.Problems
}

// reader collects the settings of one file.
type reader struct {
	*Walker
	given     []assignment
	instances Section
}

// section reads the pairs below a prefix such as "probe.".
func (r *reader) section(what, prefix string, node *yaml.Node) {
	r.Fields(what, prefix, node, func(name string, key, value *yaml.Node) {
		switch d, isSetting := Lookup(name); {
		case setting.Removed(name) != nil:
			r.Wrong(key, "%v", setting.Removed(name))
		case strings.Contains(key.Value, "."):
			r.Wrong(key, "key %q: keys are nested, not dotted: write %s", key.Value, nested(key.Value))
		case isSetting:
			r.setting(d, value)
		case name == InstancesKey:
			r.instances = Section{File: r.file, lines: r.lines, node: value}
		case isSection(name):
			r.section(name, name+".", value)
		default:
			r.Wrong(key, "setting %q is not known%s", prefix+key.Value, gossip.Nearest(name, slices.Concat(keys(), sections(), []string{InstancesKey})))
		}
	})
}

// setting reads the value of one setting. An explicit null, which tools write for
// what is not set, leaves the default.
func (r *reader) setting(d Setting, node *yaml.Node) {
	a := assignment{key: d.Key, source: r.Place(node), line: node.Line, column: node.Column}
	before := len(r.Problems)
	switch {
	case d.Many() && yamltext.IsNull(node): // all entries are commented out
	case yamltext.IsNull(node) && node.Value != "":
		return
	case d.Kind == "tags":
		r.Tags(d.Key, node, func(key *yaml.Node, text string) {
			if strings.Contains(key.Value, "=") {
				r.Wrong(key, "%s: %q contains a = sign", d.Key, key.Value)
			}
			a.values = append(a.values, key.Value+"="+text)
		})
	case d.Many() && node.Kind == yaml.SequenceNode:
		split := usertext.List
		if d.Key == "cluster.seeds" {
			split = splitSeeds
		}
		for _, item := range node.Content {
			text, _ := r.Scalar(d.Key, d.Kind, prefixed(item))
			if len(split(text)) > 1 {
				r.Wrong(item, "%s: %q contains several values: put each on its own line", d.Key, text)
			}
			a.values = append(a.values, text)
		}
	default:
		text, _ := r.Scalar(d.Key, d.Kind, node)
		a.values = []string{text}
	}
	if len(r.Problems) == before {
		r.given = append(r.given, a)
	}
}

// prefixed reads the list entry "group: adm", which YAML takes for a mapping, as "group:adm".
func prefixed(item *yaml.Node) *yaml.Node {
	if item.Kind != yaml.MappingNode || len(item.Content) != 2 {
		return item
	}
	kind, value := item.Content[0].Value, *item.Content[1]
	if !slices.Contains([]string{"user", "group", "token", "cert", "file", "srv"}, strings.ToLower(kind)) ||
		value.Kind != yaml.ScalarNode || yamltext.IsNull(&value) {
		return item
	}
	value.Value = kind + ":" + value.Value
	return &value
}

// Canonical is a key as the tables have it: in lower case, and with _ for -.
func Canonical(key string) string { return strings.ReplaceAll(strings.ToLower(key), "-", "_") }

// sections are the keys above the settings: "probe", "api", "api.tls".
func sections() []string {
	var list []string
	for _, d := range table {
		for i, c := range d.Key {
			if c == '.' && !slices.Contains(list, d.Key[:i]) {
				list = append(list, d.Key[:i])
			}
		}
	}
	return list
}

func isSection(key string) bool { return slices.Contains(sections(), key) }

// nested shows a dotted key as the file wants it.
func nested(key string) string {
	parts := strings.Split(key, ".")
	return strings.Join(parts, ": {") + ": ..." + strings.Repeat("}", len(parts)-1)
}
