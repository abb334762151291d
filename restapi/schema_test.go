package restapi_test

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/refdoc"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
)

type object = map[string]any

// A shape is a JSON object as documents show it.
type shape struct {
	name   string
	fields []field
}

type field struct {
	name, means string
	typ         reflect.Type
	optional    bool // it may be missing
	null        bool
}

// shapes collects the objects that a type and its fields are made of.
type shapes struct {
	comments map[string]string
	order    []string
	all      map[string]shape
}

func newShapes(t *testing.T) *shapes {
	comments := refdoc.Comments(t, "../api")
	maps.Copy(comments, refdoc.Comments(t, "."))
	return &shapes{comments: comments, all: map[string]shape{}}
}

// published are the names of types that have another one in Go.
var published = map[string]string{"errorBody": "Error", "bulkError": "LineError", "counted": "Count"}

// nullable are null when they are empty; others are never.
var nullable = []string{"PinOptions.UserAllocations", "PinOptions.Metadata", "PinOptions.Origins", "PinOptions.PinUpdate",
	"GlobalPinInfo.Metadata", "AddedOutput.Cid", "RepoGCKey.Key", "bulkError.Cid"}

// texts are the types whose JSON is a string of this format.
var texts = map[reflect.Type]string{
	reflect.TypeFor[time.Time](): "time", reflect.TypeFor[api.Cid](): "CID", reflect.TypeFor[peer.ID](): "peer ID",
	reflect.TypeFor[multiaddr.Multiaddr](): "multiaddr", reflect.TypeFor[api.TrackerStatus](): "status", reflect.TypeFor[api.Code](): "code",
}

func (s *shapes) add(typ reflect.Type) string {
	name := cmp.Or(published[typ.Name()], typ.Name())
	if _, known := s.all[name]; known {
		return name
	}
	s.order = append(s.order, name)
	s.all[name] = shape{name: name}
	out := shape{name: name, fields: s.fields(typ)}
	if typ == reflect.TypeFor[api.BulkLine]() {
		out.fields = s.bulkLine()
	}
	s.all[name] = out
	return name
}

// bulkLine is written by hand in api, too: which fields it has depends on what
// it says.
func (s *shapes) bulkLine() []field {
	text := reflect.TypeFor[string]()
	out := []field{{name: "cid", means: "to pin", typ: text}, {name: "path", means: "to pin what it leads to", typ: text}, {name: "unpin", means: "a CID or path to unpin", typ: text}}
	out = append(out, s.fields(reflect.TypeFor[api.PinOptions]())...)
	for i := range out {
		out[i].optional = true
	}
	return out
}

func (s *shapes) fields(typ reflect.Type) []field {
	var out []field
	for i := range typ.NumField() {
		f := typ.Field(i)
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case f.Anonymous:
			out = append(out, s.fields(f.Type)...)
			continue
		case name == "-" || name == "":
			continue
		}
		optional := strings.HasPrefix(options, "omit")
		out = append(out, field{name: name, means: s.comment(typ.Name(), f.Name), typ: f.Type, optional: optional,
			null: slices.Contains(nullable, typ.Name()+"."+f.Name) || f.Type.Kind() == reflect.Pointer && !optional})
	}
	return out
}

// comment is what the code says of a field, for those who do not see the code.
func (s *shapes) comment(typ, name string) string {
	text := strings.TrimSuffix(s.comments[typ+"."+name], ".")
	for _, verb := range []string{" is ", " are "} {
		text = strings.TrimPrefix(text, name+verb)
	}
	return strings.ReplaceAll(text, "nil:", "absent:")
}

// schema is a type as JSON Schema has it.
func (s *shapes) schema(typ reflect.Type) object {
	if format, ok := texts[typ]; ok {
		if format == "time" {
			return object{"type": "string", "format": "date-time"}
		}
		return object{"type": "string"}
	}
	switch typ.Kind() {
	case reflect.Pointer:
		return s.schema(typ.Elem())
	case reflect.Struct:
		return object{"$ref": "#/components/schemas/" + s.add(typ)}
	case reflect.Slice:
		if typ.Elem().Kind() == reflect.Uint8 {
			return object{"type": "string", "format": "byte"} // base64
		}
		return object{"type": "array", "items": s.schema(typ.Elem())}
	case reflect.Map:
		return object{"type": "object", "additionalProperties": s.schema(typ.Elem())}
	case reflect.String:
		return object{"type": "string"}
	case reflect.Bool:
		return object{"type": "boolean"}
	case reflect.Float64:
		return object{"type": "number"}
	case reflect.Uint64:
		return object{"type": "integer", "minimum": 0}
	}
	return object{"type": "integer"}
}

// components are the schemas of all objects that were met.
func (s *shapes) components() object {
	out := object{}
	for i := 0; i < len(s.order); i++ { // schemas of fields bring further ones
		properties, required := object{}, []string{}
		for _, f := range s.all[s.order[i]].fields {
			property := s.schema(f.typ)
			if text, plain := property["type"].(string); f.null && plain {
				property["type"] = []string{text, "null"}
			} else if f.null {
				property = object{"anyOf": []object{property, {"type": "null"}}}
			}
			if f.means != "" {
				property["description"] = f.means
			}
			properties[f.name] = property
			if !f.optional {
				required = append(required, f.name)
			}
		}
		out[s.order[i]] = object{"type": "object", "properties": properties}
		if len(required) > 0 {
			out[s.order[i]].(object)["required"] = required
		}
	}
	return out
}

// kind is a type in a word, for the page.
func (s *shapes) kind(typ reflect.Type) string {
	if word, ok := texts[typ]; ok {
		return word
	}
	switch typ.Kind() {
	case reflect.Pointer:
		return s.kind(typ.Elem())
	case reflect.Struct:
		name := s.add(typ)
		return "[" + name + "](#" + strings.ToLower(name) + ")"
	case reflect.Slice:
		if typ.Elem().Kind() == reflect.Uint8 {
			return "bytes in base64"
		}
		item := s.kind(typ.Elem())
		if !strings.HasSuffix(item, ")") {
			item += "s"
		}
		return "list of " + item
	case reflect.Map:
		return "object of " + s.kind(typ.Elem())
	case reflect.String:
		return "text"
	case reflect.Bool:
		return "true or false"
	}
	return "number"
}
