package scenario

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"heartbeat/gossip/usertext"
	"heartbeat/gossip/usertext/yamltext"
)

// The types that a scenario is made of tell the decoder how they are written.
type (
	// texter reads itself from one scalar.
	texter interface{ parseText(text string) error }
	// noder reads itself from any node.
	noder interface {
		decodeNode(d *decoder, path string, n *yaml.Node)
	}
	// enum is a string type with a fixed list of values.
	enum interface{ values() []string }
	// chooser is a struct of which exactly one of the fields tagged choice is set.
	chooser interface{ choice() (what, where string) }
	// defaulter is a struct with defaults other than zero.
	defaulter interface{ setDefaults() }
)

// field is how a struct field is written in a file, from its tag `yaml:"name,required,choice,alias=other"`.
type field struct {
	index            int
	name, alias      string
	required, choice bool
}

// fieldsOf returns the fields of a struct type that can stand in a file.
func fieldsOf(t reflect.Type) []field {
	var fields []field
	for i := range t.NumField() {
		tag, ok := t.Field(i).Tag.Lookup("yaml")
		if !ok {
			continue
		}
		options := strings.Split(tag, ",")
		f := field{index: i, name: options[0]}
		for _, option := range options[1:] {
			switch {
			case option == "required":
				f.required = true
			case option == "choice":
				f.choice = true
			case strings.HasPrefix(option, "alias="):
				f.alias = strings.TrimPrefix(option, "alias=")
			}
		}
		fields = append(fields, f)
	}
	return fields
}

// decoder fills the types of a scenario from a syntax tree, strictly, and goes on after an error.
type decoder struct {
	*problems
	zones *map[string]Zone // the scenario's
	size  int              // of the cluster
	sized bool             // a zone has a size instead of names
}

// value decodes n into v, which must be settable.
func (d *decoder) value(path string, n *yaml.Node, v reflect.Value) {
	d.pos[path] = nodePosition(d.source, n)
	if yamltext.IsNull(n) {
		d.add(path, "has no value")
		return
	}
	switch target := v.Addr().Interface().(type) {
	case noder:
		target.decodeNode(d, path, n)
		return
	case texter:
		d.text(path, n, target.parseText)
		return
	case *time.Duration:
		d.text(path, n, func(text string) (err error) {
			*target, err = parseDuration(text)
			return err
		})
		return
	}
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		if target, ok := v.Interface().(defaulter); ok {
			target.setDefaults()
		}
		d.value(path, n, v.Elem())
	case reflect.Struct:
		d.structure(path, n, v)
	case reflect.Slice:
		d.list(path, n, v)
	case reflect.Map:
		d.dictionary(path, n, v)
	default:
		d.text(path, n, func(text string) error { return setScalar(v, text) })
	}
}

// text decodes a scalar.
func (d *decoder) text(path string, n *yaml.Node, parse func(string) error) {
	text, ok := scalar(n)
	if !ok {
		d.add(path, "expected a single value, not %s", kind(n))
		return
	}
	if err := parse(text); err != nil {
		d.add(path, "%v", err)
	}
}

// setScalar sets a string, bool, int or float from its text.
func setScalar(v reflect.Value, text string) error {
	switch v.Kind() {
	case reflect.String:
		if e, ok := v.Interface().(enum); ok {
			known, ok := usertext.Choice(text, e.values())
			if !ok {
				return fmt.Errorf("%q is not one of %s", text, oneOf(e.values()))
			}
			text = known
		}
		v.SetString(text)
	case reflect.Bool:
		yes, err := usertext.Bool(text)
		if err != nil {
			return err
		}
		v.SetBool(yes)
	case reflect.Int:
		number, err := usertext.Int(text)
		if err != nil {
			return err
		}
		v.SetInt(int64(number))
	case reflect.Float64:
		number, err := usertext.Float(text)
		if err != nil {
			return err
		}
		v.SetFloat(number)
	default:
		return fmt.Errorf("the decoder does not support %s", v.Type())
	}
	return nil
}

// shortForm returns the field whose value can stand for a whole fault or expectation, as in kill: n5.
func shortForm(t reflect.Type) (field, bool) {
	switch reflect.Zero(t).Interface().(type) {
	case Crash, NodeChange, Pause, FalseAlarms, Count, Within, Limit, PerNode:
		return fieldsOf(t)[0], true
	}
	return field{}, false
}

// structure decodes a mapping whose keys are the fields of a struct.
func (d *decoder) structure(path string, n *yaml.Node, v reflect.Value) {
	values, ok := entries(n)
	if f, short := shortForm(v.Type()); !ok && short {
		d.value(join(path, f.name), n, v.Field(f.index))
		return
	}
	if !ok {
		d.add(path, "expected a mapping, not %s", kind(n))
		return
	}
	if i := slices.IndexFunc(values, func(e entry) bool { return plain(e.key.Value) == "zones" }); i > 0 && path == "" {
		values = slices.Concat(values[i:i+1], values[:i], values[i+1:]) // the other keys refer to them
	}
	fields := fieldsOf(v.Type())
	seen := map[string]bool{}
	var chosen []string
	unknown := false
	for _, entry := range values {
		key, at := d.key(entry)
		i := slices.IndexFunc(fields, func(f field) bool { return key != "" && (plain(key) == f.name || plain(key) == f.alias) })
		if i < 0 {
			d.addAt(at, join(path, key), unknownKey(path, key, fields))
			unknown = true
			continue
		}
		f := fields[i]
		if seen[f.name] {
			d.addAt(at, join(path, f.name), fmt.Sprintf("%s is given twice", join(path, key)))
			continue
		}
		seen[f.name] = true
		if f.choice {
			chosen = append(chosen, f.name)
		}
		d.value(join(path, f.name), entry.value, v.Field(f.index))
	}
	for _, f := range fields {
		if f.required && !seen[f.name] {
			d.add(join(path, f.name), "is missing")
		}
	}
	if chosen != nil || !unknown {
		d.checkChoice(path, v, fields, chosen)
	}
}

// checkChoice reports when not exactly one of the fields tagged choice is given.
func (d *decoder) checkChoice(path string, v reflect.Value, fields []field, chosen []string) {
	c, ok := v.Interface().(chooser)
	if !ok || len(chosen) == 1 {
		return
	}
	what, where := c.choice()
	if len(chosen) > 1 {
		d.add(path, "has %d %ss, %s: use one %s %s", len(chosen), what, strings.Join(chosen, " and "), what, where)
		return
	}
	var names []string
	for _, f := range fields {
		if f.choice {
			names = append(names, f.name)
		}
	}
	d.add(path, "has no %s: use one of %s", what, oneOf(names))
}

// list decodes a sequence.
func (d *decoder) list(path string, n *yaml.Node, v reflect.Value) {
	if n.Kind != yaml.SequenceNode {
		d.add(path, "expected a list, not %s", kind(n))
		return
	}
	if d.tooLong(path, n, MaxSteps) {
		return
	}
	v.Set(reflect.MakeSlice(v.Type(), len(n.Content), len(n.Content)))
	for i, item := range n.Content {
		d.value(element(path, i), item, v.Index(i))
	}
}

// tooLong reports a list with more entries than make sense.
func (d *decoder) tooLong(path string, list *yaml.Node, limit int) bool {
	if len(list.Content) > limit {
		d.add(path, "has %d entries: the limit is %d", len(list.Content), limit)
	}
	return len(list.Content) > limit
}

// dictionary decodes a mapping with free keys and scalar values into a map[string]string.
func (d *decoder) dictionary(path string, n *yaml.Node, v reflect.Value) {
	values, ok := entries(n)
	if !ok {
		d.add(path, "expected a mapping, not %s", kind(n))
		return
	}
	if v.Type().Elem().Kind() != reflect.String {
		d.values(path, values, v)
		if path == "zones" {
			d.fillZones(values)
		}
		return
	}
	all := map[string]string{}
	for _, entry := range values {
		key, at := d.key(entry)
		key = strings.ToLower(key)
		item := join(path, key)
		text, ok := scalar(entry.value)
		switch _, twice := all[key]; {
		case !ok:
			d.addAt(at, item, fmt.Sprintf("%s: expected a single value, not %s", item, kind(entry.value)))
		case twice:
			d.addAt(at, item, item+" is given twice")
		default:
			d.pos[item] = at
			all[key] = text
		}
	}
	v.Set(reflect.ValueOf(all))
}

// values decodes a mapping whose values are more than one text.
func (d *decoder) values(path string, entries []entry, v reflect.Value) {
	all := reflect.MakeMap(v.Type())
	for _, entry := range entries {
		key, at := d.key(entry)
		item, name := join(path, key), reflect.ValueOf(key)
		if all.MapIndex(name).IsValid() {
			d.addAt(at, item, item+" is given twice")
			continue
		}
		d.pos[item] = at
		value := reflect.New(v.Type().Elem()).Elem()
		d.value(item, entry.value, value)
		all.SetMapIndex(name, value)
	}
	v.Set(all)
}

// key returns the text of an entry's key, and where it stands.
func (d *decoder) key(entry entry) (string, position) {
	text, ok := scalar(entry.key)
	if !ok {
		text = kind(entry.key)
	}
	return text, nodePosition(d.source, entry.key)
}

// unknownKey says which keys there are; the one meant, if it can be guessed.
func unknownKey(path, key string, fields []field) string {
	names := make([]string, len(fields))
	for i, f := range fields {
		names[i] = f.name
	}
	where := ""
	if path != "" {
		where = " in " + path
	}
	for _, section := range []reflect.Type{reflect.TypeFor[Cluster](), reflect.TypeFor[Network]()} {
		if path == "" && slices.ContainsFunc(fieldsOf(section), func(f field) bool { return f.name == plain(key) }) {
			name := strings.ToLower(section.Name())
			return fmt.Sprintf("unknown key %q: it belongs under %s, as in %s: {%s: ...}", key, name, name, plain(key))
		}
	}
	if guess := usertext.Nearest(plain(key), names); guess != "" {
		return fmt.Sprintf("unknown key %q%s: did you mean %s?", key, where, guess)
	}
	return fmt.Sprintf("unknown key %q%s: the keys are %s", key, where, strings.Join(names, ", "))
}

// plain is a key as the format has it, whatever its letter case and the way to join words.
func plain(key string) string {
	return strings.NewReplacer("-", "_", " ", "_").Replace(strings.ToLower(key))
}

// decodeNode reads a partition, whose groups say what its shape is when it has none.
func (p *Partition) decodeNode(d *decoder, path string, n *yaml.Node) {
	d.structure(path, n, reflect.ValueOf(p).Elem())
	if _, given := d.pos[join(path, "shape")]; given || n.Kind != yaml.MappingNode {
		return
	}
	switch {
	case !p.Via.IsZero():
		p.Shape = Bridge
	case len(p.Groups) > 0:
		p.Shape = GroupsShape
	default:
		d.add(join(path, "shape"), "is missing: use one of %s", oneOf(p.Shape.values()))
	}
}

// decodeNode reads targets: a word, a name, a range, a list of names and ranges, or {count: 5}.
func (t *Targets) decodeNode(d *decoder, path string, n *yaml.Node) {
	*t = Targets{}
	if size, ok := zoneSize(n); ok && strings.HasPrefix(path, "zones.") {
		*t = size
		return
	}
	switch n.Kind {
	case yaml.SequenceNode:
		if len(n.Content) == 0 {
			d.add(path, "the list is empty: name at least one node")
		}
		if d.tooLong(path, n, MaxNodes) {
			return
		}
		for i, item := range n.Content {
			d.pos[element(path, i)] = nodePosition(d.source, item)
			d.text(element(path, i), item, d.orZone(t, t.addSpan))
		}
	case yaml.MappingNode:
		var counted struct {
			Count int `yaml:"count,required"`
		}
		d.structure(path, n, reflect.ValueOf(&counted).Elem())
		*t = Targets{Pick: PickCount, Count: counted.Count}
	default:
		d.text(path, n, d.orZone(t, t.parseText))
	}
}

// decodeNode reads seeds: a number, a range, or a list of these.
func (s *Seeds) decodeNode(d *decoder, path string, n *yaml.Node) {
	*s = nil
	if n.Kind != yaml.SequenceNode {
		d.text(path, n, s.add)
		return
	}
	if len(n.Content) == 0 {
		d.add(path, "the list is empty: specify at least one seed")
	}
	if d.tooLong(path, n, MaxSteps) {
		return
	}
	for i, item := range n.Content {
		d.pos[element(path, i)] = nodePosition(d.source, item)
		d.text(element(path, i), item, s.add)
	}
}
