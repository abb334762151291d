package restapi_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"gopkg.in/yaml.v3"

	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/version"
	"github.com/holdfast-ipfs/holdfast/restapi"
)

// template converts a route path to OpenAPI form: {path:.+} becomes {path}.
func template(path string) string { return regexp.MustCompile(`:[^}]+`).ReplaceAllString(path, "") }

// openAPI generates the OpenAPI document, with an example response for each route.
func openAPI(t *testing.T, routes []route.Route, examples map[string]response) string {
	t.Helper()
	s := newShapes(t)
	paths, shared := object{}, object{}
	for _, r := range routes {
		at := template(r.Path)
		if paths[at] == nil {
			paths[at] = object{}
		}
		for _, set := range r.Sets {
			for _, p := range set.Params {
				shared[sharedName(set, p)] = parameter(p)
			}
		}
		paths[at].(object)[strings.ToLower(r.Method)] = operation(s, r, examples[name(r)])
	}
	s.schema(reflect.TypeFor[restapi.ErrorBody]())
	var out bytes.Buffer
	out.WriteString("# Generated from the route table in restapi/routes.go. Do not edit; run: make references\nopenapi: 3.1.0\n")
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	for _, section := range []object{
		{"info": object{"title": "Holdfast", "version": version.Version, "summary": "The REST API of a peer.", "license": object{"name": "Apache-2.0", "identifier": "Apache-2.0"}}},
		{"servers": []object{{"url": "http://127.0.0.1:9094"}}},
		{"security": []object{{"basic": []string{}}, {"bearer": []string{}}, {}}},
		{"paths": paths},
		{"components": object{"schemas": s.components(), "parameters": shared, "securitySchemes": object{"basic": object{"type": "http", "scheme": "basic"}, "bearer": object{"type": "http", "scheme": "bearer"}}}},
	} {
		if err := encoder.Encode(section); err != nil {
			t.Fatal(err)
		}
	}
	return strings.ReplaceAll(out.String(), "\n---\n", "\n")
}

func operation(s *shapes, r route.Route, example response) object {
	out := object{"summary": r.Summary, "description": describeScope(r), "operationId": operationID(r)}
	var list []object
	for _, m := range regexp.MustCompile(`\{(\w+)(?::([^}]+))?\}`).FindAllStringSubmatch(r.Path, -1) {
		schema := object{"type": "string"}
		if strings.Contains(m[2], "|") {
			schema["enum"] = strings.Split(m[2], "|")
		}
		list = append(list, object{"name": m[1], "in": "path", "required": true, "schema": schema})
	}
	for _, p := range ownParams(r) {
		list = append(list, parameter(p))
	}
	for _, set := range r.Sets {
		for _, p := range set.Params {
			list = append(list, object{"$ref": "#/components/parameters/" + sharedName(set, p)})
		}
	}
	if len(list) > 0 {
		out["parameters"] = list
	}
	if r.Body != nil {
		schema := object{"type": "object"}
		if r.Body.Schema != nil {
			schema = s.schema(reflect.TypeOf(r.Body.Schema))
		}
		out["requestBody"] = object{"required": true, "description": r.Body.Description, "content": object{r.Body.Media: object{"schema": schema}}}
	}
	out["responses"] = responses(s, r, example)
	return out
}

func parameter(p route.Param) object {
	schema := object{"type": "string"}
	switch p.Kind {
	case route.Bool:
		schema = object{"type": "boolean"}
	case route.Integer:
		schema = object{"type": "integer"}
	case route.Count:
		schema = object{"type": "integer", "minimum": 0}
	}
	return object{"name": p.Name, "in": "query", "description": p.Description, "schema": schema}
}

// sharedName returns the component name of a shared parameter, which must be unique across sets.
func sharedName(set route.Set, p route.Param) string {
	word, _, _ := strings.Cut(set.Name, " ")
	return word + "-" + p.Name
}

func responses(s *shapes, r route.Route, example response) object {
	failure := object{"application/json": object{"schema": object{"$ref": "#/components/schemas/Error"}}}
	out := object{"default": object{"description": "error", "content": failure}}
	for _, code := range r.Errors {
		out[fmt.Sprint(code.HTTPStatus())] = object{"description": string(code), "content": failure}
	}
	if len(r.Responses) == 0 || r.Stream {
		if example.status < 300 {
			out[fmt.Sprint(cmp.Or(r.Status, http.StatusNoContent))] = object{"description": "success, no content"}
		}
	}
	if len(r.Responses) == 0 {
		return out
	}
	var some []object
	for _, answer := range r.Responses {
		some = append(some, s.schema(reflect.TypeOf(answer)))
	}
	content := object{"schema": some[0]}
	if len(some) > 1 {
		content["schema"] = object{"anyOf": some}
	}
	if r.Media == "application/octet-stream" {
		content["schema"] = object{"type": "string", "format": "binary"}
	}
	description := "success"
	if r.Stream {
		description = "one JSON value per line; the schema describes one line"
	}
	if value, ok := example.first(); ok && r.Media != "application/octet-stream" {
		content["example"] = value
	}
	out["200"] = object{"description": description, "content": object{media(r): content}}
	return out
}

func media(r route.Route) string {
	if r.Media == "" {
		return "application/json"
	}
	return r.Media
}

// operationID returns the name that generated clients use, such as getPinsCid.
func operationID(r route.Route) string {
	out := strings.ToLower(r.Method)
	for _, word := range regexp.MustCompile(`\w+`).FindAllString(template(r.Path), -1) {
		out += strings.ToUpper(word[:1]) + word[1:]
	}
	return out
}

// loadOpenAPI loads and validates the document with an independent library.
func loadOpenAPI(t *testing.T, path string) *openapi3.T {
	t.Helper()
	doc, err := openapi3.NewLoader().LoadFromFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := doc.Validate(context.Background(), openapi3.EnableExamplesValidation()); err != nil {
		t.Fatal(err)
	}
	return doc
}

// conforms checks a response against the OpenAPI document.
func conforms(t *testing.T, doc *openapi3.T, r route.Route, got response) {
	t.Helper()
	response := doc.Paths.Value(template(r.Path)).GetOperation(r.Method).Responses.Value(fmt.Sprint(got.status))
	if response == nil {
		t.Errorf("%s: status %d is not described", name(r), got.status)
		return
	}
	if got.status == cmp.Or(r.Status, http.StatusNoContent) || r.Method == http.MethodHead {
		if got.body != "" {
			t.Errorf("%s: %d with %q", name(r), got.status, got.body)
		}
		return
	}
	content := response.Value.Content[got.media]
	if content == nil {
		t.Errorf("%s: %d with a body of type %q, which is not described", name(r), got.status, got.media)
		return
	}
	if got.media == "application/octet-stream" || strings.HasPrefix(got.media, "text/") {
		return
	}
	for line := range strings.Lines(got.body) {
		var value any
		if err := json.Unmarshal([]byte(line), &value); err != nil {
			t.Errorf("%s: %v", name(r), err)
		} else if err := doc.ValidateSchemaJSON(content.Schema.Value, value); err != nil {
			t.Errorf("%s: %s: %v", name(r), line, err)
		}
	}
}
