package restapi_test

import (
	"cmp"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/refdoc"
)

type object = map[string]any

// shape is a JSON object type in the reference.
type shape struct {
	name   string
	fields []field
}

type field struct {
	name, means string
	typ         reflect.Type
	optional    bool // may be absent
	null        bool
}

// shapes collects the object types reachable from the responses.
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

// published maps Go type names to their names in the reference.
var published = map[string]string{"errorBody": "Error", "bulkError": "LineError", "countBody": "Count"}

// nullable lists the non-pointer fields that are null when empty.
var nullable = []string{"PinOptions.UserAllocations", "PinOptions.Metadata", "PinOptions.Origins", "PinOptions.PinUpdate",
	"GlobalPinInfo.Metadata", "AddedOutput.Cid", "RepoGCKey.Key", "bulkError.Cid"}

// texts lists the types that are encoded as strings, with their format.
var texts = map[reflect.Type]string{
	reflect.TypeFor[time.Time](): "time", reflect.TypeFor[api.Cid](): "CID", reflect.TypeFor[peer.ID](): "peer ID",
	reflect.TypeFor[multiaddr.Multiaddr](): "multiaddr", reflect.TypeFor[api.TrackerStatus](): "status", reflect.TypeFor[api.Code](): "code",
	reflect.TypeFor[api.Scopes](): "scopes", reflect.TypeFor[api.EventID](): "event ID",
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

// bulkLine lists the fields of api.BulkLine, which has a custom JSON encoding.
func (s *shapes) bulkLine() []field {
	text := reflect.TypeFor[string]()
	out := []field{{name: "cid", means: "CID to pin", typ: text}, {name: "path", means: "path to resolve and pin", typ: text}, {name: "unpin", means: "CID or path to unpin", typ: text}}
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
		if f.Type == reflect.TypeFor[api.CidList]() {
			f.Type = reflect.TypeFor[[]api.Cid]()
		}
		optional := strings.HasPrefix(options, "omit")
		out = append(out, field{name: name, means: s.comment(typ.Name(), f.Name), typ: f.Type, optional: optional,
			null: slices.Contains(nullable, typ.Name()+"."+f.Name) || f.Type.Kind() == reflect.Pointer && !optional})
	}
	return out
}

// comment turns the doc comment of a field into its description.
func (s *shapes) comment(typ, name string) string {
	text := strings.TrimSuffix(s.comments[typ+"."+name], ".")
	text = regexp.MustCompile(`^`+name+` (is |are |lists )?`).ReplaceAllString(text, "")
	return regexp.MustCompile(`\bnil\b`).ReplaceAllString(text, "absent")
}

// schema returns the JSON Schema of a type.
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

// components returns the schemas of all collected objects.
func (s *shapes) components() object {
	out := object{}
	for i := 0; i < len(s.order); i++ { // s.order grows during the loop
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

// kind returns the name of a type on the page.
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
		return "map of " + s.kind(typ.Elem())
	case reflect.String:
		return "text"
	case reflect.Bool:
		return "true or false"
	}
	return "number"
}
