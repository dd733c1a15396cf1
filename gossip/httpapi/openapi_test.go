package httpapi

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3gen"
	"go.yaml.in/yaml/v4"
)

const (
	openAPIText    = "testdata/openapi-text.yaml"
	openAPICommand = "go test ./gossip/httpapi -run TestOpenAPI -update"
)

// TestOpenAPI generates the OpenAPI document and the route index of api.md from the route tables. The generator is a
// test so that the binary does not link it. TestResponsesMatchOpenAPI in package e2e checks the result against agents.
func TestOpenAPI(t *testing.T) {
	g := newOpenAPIGenerator(t)
	index := "| Route | Role | Purpose |\n|---|---|---|\n"
	for _, c := range new(Server).capabilities() {
		for _, rt := range c.routes {
			op := g.operation(rt)
			op.Tags = []string{cmp.Or(c.feature, "membership")}
			g.doc.AddOperation(rt.Path, rt.Method, op)
			index += fmt.Sprintf("| `%s %s` | %s | %s |\n", rt.Method, rt.Path, rt.access, op.Summary)
		}
	}
	text := g.yaml()
	loaded, err := openapi3.NewLoader().LoadFromData([]byte(text))
	g.must(err)
	g.must(loaded.Validate(t.Context()))

	oldIndex := regexp.MustCompile(`\| Route \| Role \| Purpose \|\n(\|.*\n)*`)
	for path, want := range map[string]string{
		"../../docs/reference/openapi.yaml": text,
		"../../docs/reference/api.md":       oldIndex.ReplaceAllLiteralString(apiDoc(t), index),
	} {
		if *update && !t.Failed() {
			g.must(os.WriteFile(path, []byte(want), 0o644))
		}
		if readText(t, path) != want {
			t.Errorf("%s is out of date; run %s", path, openAPICommand)
		}
	}
}

type openAPIGenerator struct {
	t    *testing.T
	doc  *openapi3.T
	text struct {
		Routes, Parameters map[string]string
		Fields             map[string]map[string]string
		Examples           map[string]any
	}
}

func newOpenAPIGenerator(t *testing.T) *openAPIGenerator {
	token := openapi3.NewSecurityScheme().WithType("http").WithScheme("bearer").
		WithDescription("Required if the agent has an api.token_file.")
	g := &openAPIGenerator{t: t, doc: &openapi3.T{
		OpenAPI:  "3.0.3",
		Info:     &openapi3.Info{Title: "heartbeat agent API", Version: "1", Description: "See api.md for concepts."},
		Servers:  openapi3.Servers{{URL: "http://127.0.0.1:7980"}},
		Security: openapi3.SecurityRequirements{{"token": {}}, {}},
		Components: &openapi3.Components{
			Schemas:         openapi3.Schemas{},
			SecuritySchemes: openapi3.SecuritySchemes{"token": {Value: token}},
		},
	}}
	g.must(yaml.Unmarshal([]byte(readText(t, openAPIText)), &g.text))
	g.doc.Components.Responses = openapi3.ResponseBodies{
		"Problem": {Value: openAPIResponse("An error (RFC 9457).", typeProblem, g.schema(reflect.TypeFor[Problem]()))},
	}
	return g
}

func (g *openAPIGenerator) must(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

func (g *openAPIGenerator) describe(what string, candidates ...string) string {
	text := cmp.Or(candidates...)
	if text == "" {
		g.t.Errorf("describe %s in gossip/httpapi/%s", what, openAPIText)
	}
	return text
}

func (g *openAPIGenerator) operation(rt route) *openapi3.Operation {
	op := &openapi3.Operation{OperationID: strings.ToLower(rt.Method), Responses: g.responses(rt)}
	path := strings.ReplaceAll(strings.TrimPrefix(rt.Path, "/v1"), "{", "by-")
	for _, word := range regexp.MustCompile(`\w+`).FindAllString(path, -1) {
		op.OperationID += strings.ToUpper(word[:1]) + word[1:]
	}
	key := rt.Method + " " + rt.Path
	op.Summary, op.Description, _ = strings.Cut(g.describe("route "+key, g.text.Routes[key]), ". ")
	op.Summary = strings.TrimSuffix(op.Summary, ".")
	if rt.access == accessOpen {
		op.Security = openapi3.NewSecurityRequirements()
	} else {
		op.Extensions = map[string]any{"x-role": rt.access}
	}
	for _, name := range regexp.MustCompile(`{(\w+)}`).FindAllStringSubmatch(rt.Path, -1) {
		op.AddParameter(openapi3.NewPathParameter(name[1]).WithSchema(openapi3.NewStringSchema()))
	}
	for _, name := range rt.query {
		schema := openapi3.NewStringSchema()
		if name == "tag" { // other lists can be written with commas
			schema = openapi3.NewArraySchema().WithItems(schema)
		}
		text := g.describe("parameter "+name, g.text.Parameters[rt.Path+" "+name], g.text.Parameters[name])
		op.AddParameter(openapi3.NewQueryParameter(name).WithSchema(schema).WithDescription(text))
	}
	if rt.request != nil {
		body := openapi3.NewRequestBody().WithRequired(true).WithJSONSchemaRef(g.schema(rt.request))
		op.RequestBody = &openapi3.RequestBodyRef{Value: body}
	}
	return op
}

func (g *openAPIGenerator) responses(rt route) *openapi3.Responses {
	all := openapi3.NewResponses()
	all.Set("default", &openapi3.ResponseRef{Ref: "#/components/responses/Problem"})
	add := func(status int, r *openapi3.Response) { all.Set(fmt.Sprint(status), &openapi3.ResponseRef{Value: r}) }
	body := g.schema(rt.response)

	// The route tables have only the main response of each route.
	switch rt.Path {
	case "/v1/members":
		add(http.StatusNotModified, openapi3.NewResponse().WithDescription("If-None-Match has the current ETag."))
	case "/readyz", "/check/{name}", "/lead/{name}":
		add(http.StatusServiceUnavailable, openAPIResponse("The check failed.", typeJSON, body))
	case "/v1/events":
		body = (&openapi3.Schema{AnyOf: openapi3.SchemaRefs{body, g.schema(reflect.TypeFor[Vitals]())}}).NewRef()
	case "/v1/logs":
		g.doc.Components.Schemas["LogLine"].Value.WithAnyAdditionalProperties()
	}
	switch {
	case rt.stream:
		add(http.StatusOK, openAPIResponse("Server-sent events. The schema describes each event's data.", typeStream, body))
	case rt.response.Kind() == reflect.String:
		add(http.StatusOK, openAPIResponse("Success.", "text/plain", body))
	default:
		add(http.StatusOK, openAPIResponse("Success.", typeJSON, body))
	}
	return all
}

func openAPIResponse(description, mediaType string, body *openapi3.SchemaRef) *openapi3.Response {
	content := openapi3.NewContentWithSchemaRef(body, []string{mediaType})
	return openapi3.NewResponse().WithDescription(description).WithContent(content)
}

func (g *openAPIGenerator) schema(typ reflect.Type) *openapi3.SchemaRef {
	ref, err := openapi3gen.NewSchemaRefForValue(reflect.Zero(typ).Interface(), nil, openapi3gen.SchemaCustomizer(g.refine))
	g.must(err)
	return bareRef(ref)
}

// bareRef removes the allOf that refine puts around a reference so that a field can add its description.
func bareRef(ref *openapi3.SchemaRef) *openapi3.SchemaRef {
	if ref != nil && len(ref.Value.AllOf) == 1 {
		return ref.Value.AllOf[0]
	}
	return ref
}

// refine is called for each type after its fields. It moves named structs into the document's components.
func (g *openAPIGenerator) refine(_ string, typ reflect.Type, _ reflect.StructTag, s *openapi3.Schema) error {
	s.Items = bareRef(s.Items)
	texts := openapi3.NewArraySchema().WithItems(openapi3.NewStringSchema())
	switch {
	case typ == reflect.TypeFor[FeatureList]():
		*s = *texts
	case typ == reflect.TypeFor[StateAt]():
		*s = *texts.WithMinItems(2)
	case typ == reflect.TypeFor[struct{}]():
		*s = *openapi3.NewObjectSchema()
	case typ.Kind() == reflect.Uint64, typ.Kind() == reflect.Uint32:
		s.Format, s.Max = "int64", nil // without a format, client generators use 32 bits
	case typ.Kind() == reflect.Struct && typ != reflect.TypeFor[time.Time]():
		named := *s
		named.Nullable, named.Example = false, g.text.Examples[typ.Name()]
		if typ == reflect.TypeFor[ServiceRegistration]() { // see registrationBody
			named.Properties["tags"] = openapi3.NewOneOfSchema(named.Properties["tags"].Value, texts).NewRef()
		}
		g.describeFields(typ, &named)
		g.doc.Components.Schemas[typ.Name()] = named.NewRef()
		*s = openapi3.Schema{Nullable: s.Nullable, AllOf: openapi3.SchemaRefs{{Ref: "#/components/schemas/" + typ.Name()}}}
	}
	return nil
}

func (g *openAPIGenerator) describeFields(typ reflect.Type, s *openapi3.Schema) {
	for field := range typ.Fields() {
		name, options, _ := strings.Cut(field.Tag.Get("json"), ",")
		if field.Anonymous {
			g.describeFields(field.Type, s)
		}
		if s.Properties[name] == nil {
			continue
		}
		p := s.Properties[name].Value
		p.Description = g.describe("field "+typ.Name()+"."+name, g.text.Fields[typ.Name()][name], g.text.Fields["*"][name])
		if strings.HasPrefix(options, "omit") {
			p.Nullable = false
		} else if !strings.HasPrefix(p.Description, "Optional.") {
			s.Required = append(s.Required, name)
		}
	}
}

// yaml puts the sections in their customary order, where the library would sort them.
func (g *openAPIGenerator) yaml() string {
	data, err := json.Marshal(g.doc)
	g.must(err)
	var sections map[string]any
	g.must(yaml.Unmarshal(data, &sections))
	text := []byte("# Generated from the route tables by: " + openAPICommand + "\n")
	for _, name := range []string{"openapi", "info", "servers", "security", "paths", "components"} {
		section, err := yaml.Dump(map[string]any{name: sections[name]}, yaml.WithIndent(2), yaml.WithLineWidth(110))
		g.must(err)
		text = slices.Concat(text, section)
	}
	return string(text)
}
