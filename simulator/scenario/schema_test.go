package scenario

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"pgregory.net/rapid"

	"heartbeat/gossip/usertext/yamltext"
)

const (
	decimalPattern = `([0-9]+\.?[0-9]*|\.[0-9]+)`
	nodePattern    = `n[1-9][0-9]*(\.\.n[1-9][0-9]*)?`
	percentPattern = decimalPattern + `%`
	seedPattern    = `^[0-9]+(-[0-9]+)?$`
)

// durationPattern has the spellings of usertext.Duration. JSON Schema has no flag to ignore case.
var durationPattern = `\s*(\+?(` + decimalPattern + `\s*(` + anyCase(
	`(n|u|µ|μ|m)s|msec|(nano|micro|milli)?seconds?|s|secs?|mins?|minutes?|h|hrs?|hours?|d|days?`) + `|m)\s*)+|\+?0)\s*`

func anyCase(pattern string) string {
	return regexp.MustCompile(`[a-z]`).ReplaceAllStringFunc(pattern, func(letter string) string {
		return "[" + letter + strings.ToUpper(letter) + "]"
	})
}

func TestSchemaAndParserAgreeOnDurations(t *testing.T) {
	pattern := regexp.MustCompile("^" + durationPattern + "$")
	for _, text := range []string{
		"0", "+1s", "1m30s", "40ms 10ms", "1.5 H", "2 Minutes", "0.1d", " 3 secs ", "5µs", "7 milliseconds", "1 hr 2 min",
		"", "5", "-1s", "1M", "1 parsec", "s", "1s,2s",
	} {
		if _, err := parseDuration(text); pattern.MatchString(text) != (err == nil) {
			t.Errorf("%q: the schema allows it: %v, and the parser says %v", text, pattern.MatchString(text), err)
		}
	}
}

type object = map[string]any

// schemaWriter turns the types of a scenario into a JSON Schema.
type schemaWriter struct {
	defs object
	docs map[string]string // comments by Type.Field
}

// of returns the schema of a type.
func (w *schemaWriter) of(t reflect.Type) object {
	named := func(name string, s object) object {
		w.defs[name] = s
		return object{"$ref": "#/$defs/" + name}
	}
	text := func(pattern string) object { return object{"type": "string", "pattern": "^" + pattern + "$"} }
	switch t {
	case reflect.TypeFor[time.Duration]():
		return named("duration", object{"anyOf": []any{text(durationPattern), object{"const": 0}}})
	case reflect.TypeFor[Fraction]():
		return named("fraction", object{"anyOf": []any{
			text(percentPattern), object{"type": "number", "minimum": 0, "maximum": 1},
		}})
	case reflect.TypeFor[Rate]():
		return text(decimalPattern + `(k|m|g)?bit`)
	case reflect.TypeFor[DurationRange]():
		return text(durationPattern + `(\.\.` + durationPattern + `)?`)
	case reflect.TypeFor[Seeds]():
		one := []any{object{"type": "integer", "minimum": 0}, object{"type": "string", "pattern": seedPattern}}
		list := object{"type": "array", "minItems": 1, "items": object{"anyOf": one}}
		return object{"anyOf": append(slices.Clone(one), list)}
	case reflect.TypeFor[Targets]():
		return named("targets", object{"anyOf": []any{
			object{"enum": pickWords},
			text(nodePattern),
			text(percentPattern),
			text(zoneNamePattern),
			object{"type": "array", "minItems": 1, "items": text("(" + nodePattern + "|" + zoneNamePattern + ")")},
			object{
				"type": "object", "additionalProperties": false, "required": []string{"count"},
				"properties": object{"count": object{"type": "integer", "minimum": 1}},
			},
		}})
	}
	if e, ok := reflect.Zero(t).Interface().(enum); ok {
		return object{"enum": e.values()}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return w.of(t.Elem())
	case reflect.Slice:
		return object{"type": "array", "maxItems": MaxSteps, "items": w.of(t.Elem())}
	case reflect.Map:
		if t.Elem().Kind() != reflect.String {
			return object{"type": "object", "additionalProperties": w.of(t.Elem())}
		}
		return object{"type": "object", "additionalProperties": object{"type": []string{"string", "number", "boolean"}}}
	case reflect.Struct:
		if t.Name() == "Scenario" {
			return w.structure(t)
		}
		name := strings.ToLower(t.Name()[:1]) + t.Name()[1:]
		if _, done := w.defs[name]; !done {
			w.defs[name] = w.structure(t)
			if f, ok := shortForm(t); ok {
				short := object{"allOf": []any{w.of(t.Field(f.index).Type), object{"not": object{"type": "object"}}}}
				w.defs[name] = object{"anyOf": []any{w.defs[name], short}}
			}
		}
		return object{"$ref": "#/$defs/" + name}
	}
	kind, ok := map[reflect.Kind]string{reflect.String: "string", reflect.Bool: "boolean", reflect.Int: "integer", reflect.Float64: "number"}[t.Kind()]
	if !ok {
		panic("the schema has no word for " + t.String())
	}
	return object{"type": kind}
}

// structure returns the schema of a struct.
func (w *schemaWriter) structure(t reflect.Type) object {
	properties := object{}
	s := object{"type": "object", "additionalProperties": false, "properties": properties}
	var required []string
	var all, choices []any
	for _, f := range fieldsOf(t) {
		p := w.of(t.Field(f.index).Type)
		if t == reflect.TypeFor[Zone]() && f.name == "nodes" {
			p = object{"anyOf": []any{p, object{"type": "integer", "minimum": 1}}}
		}
		if doc := w.docs[t.Name()+"."+t.Field(f.index).Name]; doc != "" {
			p["description"] = doc
		}
		properties[f.name] = p
		switch {
		case f.alias != "":
			properties[f.alias] = p
			either := object{"oneOf": []any{object{"required": []string{f.name}}, object{"required": []string{f.alias}}}}
			if !f.required {
				either = object{"not": object{"required": []string{f.name, f.alias}}}
			}
			all = append(all, either)
		case f.required:
			required = append(required, f.name)
		}
		if f.choice {
			choices = append(choices, choiceSchema(t, f.name))
			if f.alias != "" {
				choices = append(choices, choiceSchema(t, f.alias))
			}
		}
	}
	if required != nil {
		s["required"] = required
	}
	if t == reflect.TypeFor[Partition]() {
		s["anyOf"] = []any{object{"required": []string{"shape"}}, object{"required": []string{"groups"}}, object{"required": []string{"via"}}}
	}
	if all != nil {
		s["allOf"] = all
	}
	if choices != nil {
		s["oneOf"] = choices
	}
	return s
}

// choiceSchema says what goes with one of the choices: a lasting fault must have a duration, others must not.
func choiceSchema(t reflect.Type, name string) object {
	if t != reflect.TypeFor[Step]() {
		return object{"required": []string{name}}
	}
	if stepWith(name).lasting() {
		return object{"required": []string{name, "for"}}
	}
	return object{"required": []string{name}, "properties": object{"for": false, "flap": false}}
}

// fieldDocs returns the comments of the package's struct fields, by Type.Field.
func fieldDocs(t *testing.T) map[string]string {
	t.Helper()
	docs := map[string]string{}
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			spec, ok := n.(*ast.TypeSpec)
			if !ok {
				return true
			}
			if s, ok := spec.Type.(*ast.StructType); ok {
				for _, f := range s.Fields.List {
					for _, name := range f.Names {
						docs[spec.Name.Name+"."+name.Name] = strings.Join(strings.Fields(f.Doc.Text()), " ")
					}
				}
			}
			return true
		})
	}
	return docs
}

func TestSchemaIsGeneratedFromTheTypes(t *testing.T) {
	w := &schemaWriter{defs: object{}, docs: fieldDocs(t)}
	s := w.of(reflect.TypeFor[Scenario]())
	s["$schema"] = "https://json-schema.org/draft/2020-12/schema"
	s["title"] = "heartbeat scenario"
	s["$defs"] = w.defs
	s["properties"].(object)["version"] = object{"const": 1, "description": w.docs["Scenario.Version"]}
	s["properties"].(object)["name"] = object{"type": "string", "pattern": validName().String(), "description": w.docs["Scenario.Name"]}
	var want bytes.Buffer
	encoder := json.NewEncoder(&want)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(s); err != nil {
		t.Fatal(err)
	}
	if *update {
		if err := os.WriteFile("schema.json", want.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if diff := cmp.Diff(want.String(), string(Schema())); diff != "" {
		t.Errorf("schema.json is not what the types say; run the test with -update (-want +got):\n%s", diff)
	}
}

// compiled is the schema that is shipped, as other programs read it. It is held against the schema of schemas first.
func compiled(t *testing.T) *jsonschema.Schema {
	t.Helper()
	document, err := jsonschema.UnmarshalJSON(bytes.NewReader(Schema()))
	if err != nil {
		t.Fatal(err)
	}
	c := jsonschema.NewCompiler()
	if err := c.AddResource("schema.json", document); err != nil {
		t.Fatal(err)
	}
	schema, err := c.Compile("schema.json")
	if err != nil {
		t.Fatal(err)
	}
	return schema
}

// generic reads a scenario file into what a JSON tool would see.
func generic(t testing.TB, data []byte) object {
	t.Helper()
	v, err := asJSONSees(data)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func asJSONSees(data []byte) (v object, err error) {
	// An editor marks {nodes:4}, which is no key with a value to YAML, and the parser takes it for what is meant.
	root, err := yamltext.Parse(data)
	if err != nil {
		return nil, err
	}
	var decoded any
	if err := root.Decode(&decoded); err != nil {
		return nil, err
	}
	asJSON, err := json.Marshal(decoded)
	if err != nil {
		return nil, err
	}
	return v, json.Unmarshal(asJSON, &v)
}

func TestBuiltinsFitTheSchema(t *testing.T) {
	schema := compiled(t)
	for _, b := range Builtins() {
		if err := schema.Validate(generic(t, b.Data)); err != nil {
			t.Errorf("%s: %v", b.Name, err)
		}
	}
}

// TestSchemaAllowsWhatTheParserAllows generates files that are right and some that nearly are: an editor
// must not mark what the parser takes.
func TestSchemaAllowsWhatTheParserAllows(t *testing.T) {
	schema := compiled(t)
	rapid.Check(t, func(t *rapid.T) {
		data := []byte(drawScenario(t))
		if rapid.Bool().Draw(t, "damage") {
			cut := rapid.IntRange(0, len(data)-1).Draw(t, "cut")
			data = slices.Delete(data, cut, min(len(data), cut+rapid.IntRange(1, 9).Draw(t, "length")))
		}
		if _, err := Parse("x.yaml", data, Options{}); err != nil {
			return
		}
		v, err := asJSONSees(data)
		if err != nil {
			t.Fatalf("the parser takes what is no YAML: %v\n%s", err, data)
		}
		if err := schema.Validate(v); err != nil {
			t.Fatalf("the parser takes it, the schema does not: %v\n%s", err, data)
		}
	})
}

func TestSchemaRefusesWhatTheParserRefuses(t *testing.T) {
	schema := compiled(t)
	const head = "version: 1\nname: x\ncluster: {nodes: 5}\n"
	for name, text := range map[string]string{
		"unknown key":           head + "nodez: 5\n",
		"unknown nested key":    head + "network: {latenzy: 1ms}\n",
		"missing name":          "version: 1\ncluster: {nodes: 5}\n",
		"other version":         "version: 2\nname: x\ncluster: {nodes: 5}\n",
		"two faults":            head + "timeline: [{at: 1s, kill: {node: n1}, start: {node: n2}}]\n",
		"no fault":              head + "timeline: [{at: 1s}]\n",
		"no duration":           head + "timeline: [{at: 1s, pause: {node: n1}}]\n",
		"a duration for a kill": head + "timeline: [{at: 1s, for: 1s, kill: {node: n1}}]\n",
		"node and nodes":        head + "timeline: [{at: 1s, kill: {node: n1, nodes: n2}}]\n",
		"no node":               head + "timeline: [{at: 1s, kill: {}}]\n",
		"negative time":         head + "timeline: [{at: -1s, kill: {node: n1}}]\n",
		"unknown shape":         head + "timeline: [{at: 1s, for: 1s, partition: {shape: thirds}}]\n",
		"loss above all":        head + "network: {loss: 2}\n",
		"two expectations":      head + "expect: [{suspicions: {max: 0}, refutations: {max: 0}}]\n",
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := Parse("x.yaml", []byte(text), Options{}); err == nil {
				t.Error("the parser takes it")
			}
			if err := schema.Validate(generic(t, []byte(text))); err == nil {
				t.Error("the schema takes it")
			}
		})
	}
}
