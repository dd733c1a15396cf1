package tasks

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/cmd/heartbeat/internal/runners/virtualip"
	"heartbeat/gossip"
	"heartbeat/gossip/usertext"
)

// FlagType is the type of a command's flag: "string", "bool", "int", "duration" or "list".
type FlagType string

// Flags returns the flags of a heartbeat command, such as {"lead", "run"}, by name.
type Flags func(command []string) map[string]FlagType

var (
	taskName     = usertext.Pattern(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)
	variableName = usertext.Pattern(`^[A-Za-z_][A-Za-z0-9_]*$`)
)

// parser reads one task file.
type parser struct {
	*config.Walker
	dir   string
	flags Flags
}

// parse returns the valid tasks of a file, the claims of all, and the problems of the invalid ones.
func parse(file string, data []byte, flags Flags) ([]*Task, []claim, []config.Problem) {
	w, root := config.Walk(file, data)
	p := &parser{Walker: w, dir: filepath.Dir(file), flags: flags}
	if len(p.Problems) == 0 && strings.TrimSpace(string(data)) == "" { // as a failed copy leaves it
		p.Wrong(&yaml.Node{}, "the file is empty: delete it to remove its tasks")
	}
	var sections []string
	for _, k := range kinds {
		sections = append(sections, k.section)
	}
	var tasks []*Task
	p.Fields("a task file", "", root, func(section string, key, value *yaml.Node) {
		i := slices.Index(sections, section)
		if i < 0 {
			hint := cmp.Or(gossip.Nearest(section, sections), "; the sections are "+strings.Join(sections, ", "))
			p.Wrong(key, "a task file has no section %q%s", key.Value, hint)
			return
		}
		p.Fields(section, section+".", value, func(_ string, name, body *yaml.Node) {
			before := len(p.Problems)
			if t := p.task(kinds[i], name, body); len(p.Problems) == before {
				tasks = append(tasks, t)
			}
		})
	})
	return tasks, p.claims(root), p.Problems
}

func (p *parser) task(k *kind, name, body *yaml.Node) *Task {
	t := &Task{name: name.Value, place: p.Place(name), kind: k, dir: "/"}
	if !taskName().MatchString(t.name) {
		p.Wrong(name, "%q is not a task name: use 1 to 63 letters, digits, '.', '_' and '-', and begin with a letter or digit", t.name)
		return t
	}
	what := k.name + " " + t.name
	flags := k.flagKeys(p.flags)
	keys := slices.Concat(k.keys, commonKeys, slices.Sorted(maps.Keys(flags)))
	before := len(p.Problems)
	given := map[string]*yaml.Node{}
	p.Fields(what, "", body, func(field string, key, value *yaml.Node) {
		if !slices.Contains(keys, field) {
			p.Wrong(key, "%s has no key %q%s", what, key.Value, cmp.Or(gossip.Nearest(field, keys), "; its keys are "+strings.Join(keys, ", ")))
		} else if !isEmpty(value) {
			given[field] = value
		} else if field != "env" {
			p.empty(t, field, key, false)
		}
	})
	for _, key := range k.required {
		if given[key] == nil && len(p.Problems) == before {
			p.Wrong(name, "%s needs the key %s", what, key)
		}
	}
	if len(p.Problems) > before {
		return t
	}
	for _, key := range slices.Sorted(maps.Keys(given)) {
		if typ, isFlag := flags[key]; isFlag {
			p.flag(t, key, typ, given[key])
		} else {
			p.field(t, key, given[key])
		}
	}
	switch k {
	case virtualIP:
		p.addresses(t, given["address"], given["dev"])
	case job:
		if _, err := parseSchedule(t.cron, t.timezone); err != nil && len(p.Problems) == before {
			p.Wrong(given["schedule"], "%s: %w", what, err)
		}
	case template:
		if (given["source"] == nil) == (given["text"] == nil) {
			p.Wrong(name, "%s needs either text or source", what)
		}
	}
	if given["tries"] == nil && (k == virtualIP || k == leader) {
		// A command that keeps failing must give up its lead, so that another host tries and the runner sees it.
		t.flags = append(t.flags, "--tries=3")
	}
	return t
}

// flagKeys returns the flags that are keys of this kind, with _ for -.
func (k *kind) flagKeys(flags Flags) map[string]FlagType {
	keys := map[string]FlagType{}
	for name, typ := range flags(k.command) {
		if !slices.Contains(k.hidden, name) && name != "agent-within" {
			keys[strings.ReplaceAll(name, "-", "_")] = typ
		}
	}
	return keys
}

func (p *parser) flag(t *Task, key string, typ FlagType, node *yaml.Node) {
	prefix := "--" + strings.ReplaceAll(key, "_", "-") + "="
	if typ == "list" {
		all := p.list(key, node)
		given := slices.DeleteFunc(slices.Clone(all), func(text string) bool { return strings.TrimSpace(text) == "" })
		if len(given) < len(all) {
			p.empty(t, key, node, len(given) > 0)
		}
		for _, text := range given {
			t.flags = append(t.flags, prefix+text)
		}
		return
	}
	text, ok := p.Scalar(key, string(typ), node)
	if !ok {
		return
	}
	var err error
	switch typ {
	case "bool":
		b, parseErr := usertext.Bool(text)
		text, err = strconv.FormatBool(b), parseErr
	case "int":
		n, parseErr := usertext.Int(text)
		text, err = strconv.Itoa(n), parseErr
	case "duration":
		d, parseErr := usertext.Duration(text)
		text, err = d.String(), parseErr
		if key == "grace" {
			t.grace = d
		}
	}
	if err != nil {
		p.Wrong(node, "%s: %w", key, err)
	}
	t.flags = append(t.flags, prefix+text)
}

// field reads a key that is not a flag. Keys arrive in sorted order, so file comes after command.
func (p *parser) field(t *Task, key string, node *yaml.Node) {
	switch key {
	case "command":
		if node.Kind != yaml.SequenceNode || len(node.Content) == 0 {
			p.Wrong(node, "command takes the program and its arguments as a list, such as [systemctl, reload, nginx]; it is not run by a shell")
			return
		}
		t.operands = p.list(key, node)
	case "dir":
		t.dir = p.absolute(key, node)
	case "env":
		p.env(t, node)
	case "file":
		t.operands = slices.Insert(t.operands, 0, p.absolute(key, node))
	case "schedule":
		t.cron = p.text(key, node)
	case "source":
		p.source(t, node)
	case "text":
		if _, ok := p.Scalar(key, "string", node); ok {
			t.template = node.Value // with its final newline, which some programs require
		}
	case "timezone":
		t.timezone = p.text(key, node)
	case "user":
		t.user = p.text(key, node)
	}
}

func (p *parser) text(key string, node *yaml.Node) string {
	text, _ := p.Scalar(key, "string", node)
	return strings.TrimSpace(text)
}

func (p *parser) absolute(key string, node *yaml.Node) string {
	path := p.text(key, node)
	if path != "" && !filepath.IsAbs(path) {
		p.Wrong(node, "%s: %q is not an absolute path", key, path)
	}
	return path
}

// list reads a list, or one value.
func (p *parser) list(key string, node *yaml.Node) (texts []string) {
	for _, item := range items(node) {
		if word, ok := p.Scalar(key, "string", item); ok {
			texts = append(texts, word)
		}
	}
	return texts
}

func items(node *yaml.Node) []*yaml.Node {
	if node.Kind == yaml.SequenceNode {
		return node.Content
	}
	return []*yaml.Node{node}
}

func (p *parser) env(t *Task, node *yaml.Node) {
	if node.Kind != yaml.MappingNode { // the usual error would quote the value, which may be a secret
		p.Wrong(node, "env takes NAME: value pairs")
		return
	}
	p.Tags("env", node, func(name *yaml.Node, value string) {
		if !variableName().MatchString(name.Value) {
			p.Wrong(name, "env: a variable name has only letters, digits and _")
		}
		t.env = append(t.env, name.Value+"="+value)
	})
	slices.Sort(t.env)
}

// source reads the template here, so that it passes readTrusted and a reload notices when it changes.
func (p *parser) source(t *Task, node *yaml.Node) {
	path := p.text("source", node)
	if path == "" {
		return
	}
	if !filepath.IsAbs(path) {
		path = filepath.Join(p.dir, path)
	}
	text, err := readTrusted(path)
	if err != nil {
		p.Wrong(node, "source: %w", err)
	} else if strings.TrimSpace(string(text)) == "" { // as a failed copy leaves it
		p.Wrong(node, "source: %s is empty, so rendering would empty the file", path)
	}
	if len(t.operands) > 0 && filepath.Clean(t.operands[0]) == filepath.Clean(path) {
		p.Wrong(node, "source and file are the same, so rendering would overwrite the template")
	}
	t.template, t.source = string(text), filepath.Clean(path)
}

func (p *parser) addresses(t *Task, address, dev *yaml.Node) {
	addresses, devs := p.list("address", address), p.list("dev", dev)
	for _, text := range addresses {
		if _, err := virtualip.ParseAddress(text); err != nil {
			p.Wrong(address, "address: %w", err)
		}
	}
	if len(addresses) == 0 || len(devs) != 1 && len(devs) != len(addresses) {
		p.Wrong(dev, "give at least one address, and one dev for all addresses or one for each")
	}
	t.operands = addresses
	for _, name := range devs {
		t.operands = append(t.operands, "--dev="+name)
	}
}
