package report

import (
	"bytes"
	"encoding/json"
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/santhosh-tekuri/jsonschema/v6"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
)

var update = flag.Bool("update", false, "rewrite golden files and the schema")

type object = map[string]any

// schemaWriter turns the types of a result into a JSON Schema.
type schemaWriter struct {
	defs object
	docs map[string]string // comments by Type.Field
}

func (w *schemaWriter) of(t reflect.Type) object {
	switch t {
	case reflect.TypeFor[oracle.Number]():
		return object{"type": []string{"number", "null"}}
	case reflect.TypeFor[time.Time]():
		return object{"type": "string", "format": "date-time"}
	}
	switch t.Kind() {
	case reflect.Pointer: // only where a missing value is left out
		return w.of(t.Elem())
	case reflect.Slice:
		return object{"type": []string{"array", "null"}, "items": w.of(t.Elem())}
	case reflect.Array:
		return object{"type": "array", "minItems": t.Len(), "maxItems": t.Len(), "items": w.of(t.Elem())}
	case reflect.Map:
		return object{"type": []string{"object", "null"}, "additionalProperties": w.of(t.Elem())}
	case reflect.Struct:
		name := strings.ToLower(t.Name()[:1]) + t.Name()[1:]
		if _, done := w.defs[name]; !done {
			w.defs[name] = nil // ends a recursion
			w.defs[name] = w.structure(t)
		}
		return object{"$ref": "#/$defs/" + name}
	case reflect.Uint64:
		return object{"type": "integer", "minimum": 0}
	}
	kind, ok := map[reflect.Kind]string{reflect.String: "string", reflect.Bool: "boolean", reflect.Int: "integer", reflect.Float64: "number"}[t.Kind()]
	if !ok {
		panic("the schema has no word for " + t.String())
	}
	return object{"type": kind}
}

func (w *schemaWriter) structure(t reflect.Type) object {
	properties, required := object{}, []string{}
	w.fields(t, properties, &required)
	return object{"type": "object", "properties": properties, "required": required}
}

func (w *schemaWriter) fields(t reflect.Type, properties object, required *[]string) {
	for f := range t.Fields() {
		if f.Anonymous {
			w.fields(f.Type, properties, required)
			continue
		}
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		p := w.of(f.Type)
		if doc := w.docs[t.Name()+"."+f.Name]; doc != "" {
			p["description"] = doc
		}
		properties[name] = p
		if options != "omitempty" && options != "omitzero" {
			*required = append(*required, name)
		}
	}
}

// fieldDocs returns the comments of struct fields, by Type.Field.
func fieldDocs(t *testing.T, dirs ...string) map[string]string {
	t.Helper()
	docs := map[string]string{}
	for _, dir := range dirs {
		files, err := filepath.Glob(filepath.Join(dir, "*.go"))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range files {
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
			if err != nil {
				t.Fatal(err)
			}
			ast.Inspect(file, func(n ast.Node) bool {
				if spec, ok := n.(*ast.TypeSpec); ok {
					if s, ok := spec.Type.(*ast.StructType); ok {
						noteDocs(docs, spec.Name.Name, s)
					}
				}
				return true
			})
		}
	}
	return docs
}

func noteDocs(docs map[string]string, typeName string, s *ast.StructType) {
	for _, f := range s.Fields.List {
		for _, name := range f.Names {
			docs[typeName+"."+name.Name] = strings.Join(strings.Fields(f.Doc.Text()+" "+f.Comment.Text()), " ")
		}
	}
}

func TestSchemaIsGeneratedFromTheTypes(t *testing.T) {
	w := &schemaWriter{defs: object{}, docs: fieldDocs(t, "../oracle/result", "../oracle")}
	root := w.of(reflect.TypeFor[result.Result]())
	schema := w.defs["result"].(object)
	delete(w.defs, "result")
	if root["$ref"] != "#/$defs/result" {
		t.Fatalf("the root is %v", root)
	}
	schema["$schema"] = "https://json-schema.org/draft/2020-12/schema"
	schema["title"] = "heartbeat simulation result"
	schema["description"] = "Times are in seconds. A null number is infinite: the event never happened, or there is no bound."
	schema["$defs"] = w.defs
	schema["properties"].(object)["version"] = object{"const": result.Version, "description": "The format version. Readers reject newer versions."}
	var want bytes.Buffer
	enc := json.NewEncoder(&want)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	if err := enc.Encode(schema); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"result.schema.json", "../../docs/reference/result.schema.json"} {
		if *update {
			if err := os.WriteFile(path, want.Bytes(), 0o644); err != nil {
				t.Fatal(err)
			}
			continue
		}
		got, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want.String(), string(got)); diff != "" {
			t.Errorf("%s is not what the types say; run the test with -update (-want +got):\n%s", path, diff)
		}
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
	c.AssertFormat()
	if err := c.AddResource("result.schema.json", document); err != nil {
		t.Fatal(err)
	}
	schema, err := c.Compile("result.schema.json")
	if err != nil {
		t.Fatal(err)
	}
	return schema
}

// written is a result as it is in the file.
func written(t *testing.T, r *result.Result) object {
	t.Helper()
	var data bytes.Buffer
	if err := r.Write(&data); err != nil {
		t.Fatal(err)
	}
	v, err := jsonschema.UnmarshalJSON(&data)
	if err != nil {
		t.Fatal(err)
	}
	return v.(object)
}

func TestResultsFitTheSchema(t *testing.T) {
	schema := compiled(t)
	real := sample(t, "mass-crash") // of an engine whose times are not exact
	real.Runs[0].Clock = &oracle.Clock{Skew: 0.001, Lag: 0.007}
	for name, r := range map[string]*result.Result{
		"mass-crash": sample(t, "mass-crash"), "frozen-minority": sample(t, "frozen-minority"), "interrupted": interrupted(t), "empty": empty(), "hostile": hostile(t),
		"real": real,
	} {
		if err := schema.Validate(written(t, r)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		var data bytes.Buffer
		if err := r.Write(&data); err != nil {
			t.Fatal(err)
		}
		if back, err := result.Read(&data); err != nil || back.Scenario.Name != r.Scenario.Name {
			t.Errorf("%s cannot be read back: %v", name, err)
		}
	}
}

func TestSchemaRefusesWhatIsNoResult(t *testing.T) {
	schema := compiled(t)
	for name, change := range map[string]func(object){
		"another version":   func(v object) { v["version"] = 2 },
		"a missing field":   func(v object) { delete(v, "runs") },
		"a text for a time": func(v object) { v["wall_s"] = "long" },
		"half a seed":       func(v object) { v["runs"].([]any)[0].(object)["seed"] = 1.5 },
		"a broken step": func(v object) {
			v["runs"].([]any)[0].(object)["heat"].(object)["rows"].([]any)[0].(object)["steps"] = []any{[]any{1}}
		},
	} {
		v := written(t, sample(t, "mass-crash"))
		change(v)
		if schema.Validate(v) == nil {
			t.Errorf("the schema allows %s", name)
		}
	}
}
