package consul

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"heartbeat/gossip/usertext"
)

// object is a JSON object whose fields are taken one by one, so that those left over can be named. Keys match in any
// case and with or without underscores: Consul's API has TLSSkipVerify where its files have tls_skip_verify.
// Errors never show a value, which may be a credential.
type object struct {
	path   string // from the outermost object, with a final dot
	fields map[string]field
	err    *error // the first one, shared with the nested objects
}

type field struct {
	key   string // as it was written
	value json.RawMessage
}

var errNotObject = errors.New("expected an object")

func normalize(key string) string { return strings.ToLower(strings.ReplaceAll(key, "_", "")) }

// parseObject takes UTF-8 text.
func parseObject(text []byte) (*object, error) {
	if err := json.Unmarshal(text, new(json.RawMessage)); err != nil {
		return nil, fmt.Errorf("not valid JSON (%s)", usertext.JSONFault(text))
	}
	o := (&object{err: new(error)}).child("", text)
	return o, *o.err
}

func (o *object) failf(format string, args ...any) {
	if *o.err == nil {
		*o.err = fmt.Errorf(format, args...)
	}
}

// child takes valid JSON. A null is an empty object.
func (o *object) child(name string, value json.RawMessage) *object {
	c := &object{fields: map[string]field{}, err: o.err}
	if name != "" {
		c.path = o.path + name + "."
	}
	dec := json.NewDecoder(bytes.NewReader(value))
	if open, _ := dec.Token(); open != json.Delim('{') {
		if name == "" {
			o.failf("%w", errNotObject)
		} else if open != nil {
			o.failf("%s%s: %w", o.path, name, errNotObject)
		}
		return c
	}
	for dec.More() {
		token, _ := dec.Token()
		f := field{key: fmt.Sprint(token)}
		if dec.Decode(&f.value) != nil {
			break
		}
		if _, twice := c.fields[normalize(f.key)]; twice {
			o.failf("%s%.64q is given twice; keep one, or use a list", c.path, f.key)
		}
		c.fields[normalize(f.key)] = f
	}
	return c
}

// has reports whether a field has a value other than null, even an empty one.
func (o *object) has(key string) bool {
	f, ok := o.fields[normalize(key)]
	return ok && string(f.value) != "null"
}

// take removes a field, and reports whether it has a value other than null or an empty one.
func (o *object) take(key string) (field, bool) {
	f, ok := o.fields[normalize(key)]
	delete(o.fields, normalize(key))
	return f, ok && !isEmpty(f.value)
}

func isEmpty(value json.RawMessage) bool {
	if bytes.HasPrefix(value, []byte(`"`)) {
		return len(value) == 2
	}
	return slices.Contains([]string{"null", "0", "false", "[]", "{}"}, string(bytes.Join(bytes.Fields(value), nil)))
}

// get takes the first of the keys that has a value. Without one, it returns the zero value.
func get[T any](o *object, want string, keys ...string) (value T) {
	found := false
	for _, key := range keys {
		if f, ok := o.take(key); ok && !found {
			found = true
			for _, block := range blocks(f.value) { // each adds to a map
				if json.Unmarshal(block, &value) != nil {
					o.failf("%s%s: expected %s", o.path, f.key, want)
				}
			}
		}
	}
	return value
}

// blocks splits a list of objects, which is the JSON form of HCL's blocks. Any other value is returned whole.
func blocks(value json.RawMessage) []json.RawMessage {
	var list []json.RawMessage
	notObject := func(item json.RawMessage) bool { return item[0] != '{' }
	if json.Unmarshal(value, &list) != nil || slices.ContainsFunc(list, notObject) {
		return []json.RawMessage{value}
	}
	return list
}

func (o *object) text(keys ...string) string { return get[string](o, "a string", keys...) }

// peek returns a string field without taking it.
func (o *object) peek(key string) (text string) {
	_ = json.Unmarshal(o.fields[normalize(key)].value, &text) // whoever takes it reports another type
	return text
}

func (o *object) number(key string) int { return get[int](o, "a whole number without quotes", key) }

func (o *object) flag(key string) bool { return get[bool](o, "true or false without quotes", key) }

// duration takes a string, or a number of nanoseconds.
func (o *object) duration(key string) (d time.Duration) {
	f, ok := o.take(key)
	if !ok {
		return 0
	}
	var text string
	err := json.Unmarshal(f.value, &text)
	if err == nil {
		d, err = time.ParseDuration(text)
	} else {
		err = json.Unmarshal(f.value, &d)
	}
	if err != nil || d < 0 || d > 0 && d < time.Millisecond {
		o.failf(`%s%s: expected a duration such as "10s"`, o.path, f.key)
	}
	return d
}

// objects takes fields that each hold an object or a list of them.
func (o *object) objects(keys ...string) (list []*object) {
	for _, key := range keys {
		f, ok := o.take(key)
		var items []json.RawMessage
		if ok && json.Unmarshal(f.value, &items) != nil {
			list = append(list, o.child(f.key, f.value))
		}
		for i, item := range items {
			list = append(list, o.child(fmt.Sprintf("%s[%d]", f.key, i), item))
		}
	}
	return list
}

// rest names the fields that have a value and were not taken.
func (o *object) rest() (names []string) {
	for _, key := range slices.Sorted(maps.Keys(o.fields)) {
		if f := o.fields[key]; !isEmpty(f.value) {
			names = append(names, fmt.Sprintf("%s%.64s", o.path, f.key))
		}
	}
	return names
}
