package ignored

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// maxBody is how many bytes of an unexpected body are read to find its fields.
const maxBody = 16 << 10

const (
	bodyAdvice  = "; give parameters in the query string"
	unreadBody  = "the request body has no effect" + bodyAdvice
	unreadNames = "the fields of the request body have no effect (%s)" + bodyAdvice
)

// Body describes the body of r, unless it is empty, and names the fields of a small form or JSON object. The body can still be read.
func Body(r *http.Request) (found string, hasFields bool) {
	if r.ContentLength == 0 || r.Body == nil {
		return "", false
	}
	if r.ContentLength > maxBody || r.Header.Get("Expect") != "" { // reading would ask the client to send it
		return unreadBody, false
	}
	start, _ := io.ReadAll(io.LimitReader(r.Body, maxBody)) // the route does not depend on its body
	r.Body = readCloser{io.MultiReader(bytes.NewReader(start), r.Body), r.Body}
	if names, parsed := fieldsOf(start, r.Header.Get("Content-Type")); parsed {
		return Describe(unreadNames, names), len(names) > 0
	}
	return unreadBody, false
}

type readCloser struct {
	io.Reader
	io.Closer
}

// fieldsOf returns the names in a body. It recognizes JSON by its content, because curl labels all data as a form.
func fieldsOf(body []byte, contentType string) (names []string, parsed bool) {
	text := bytes.TrimSpace(bytes.TrimPrefix(body, []byte("\ufeff")))
	if keys, ok := keysOf(text); ok || len(text) == 0 {
		return keys, true
	}
	switch media, options, _ := mime.ParseMediaType(contentType); media {
	case "multipart/form-data":
		names, err := partNames(multipart.NewReader(bytes.NewReader(body), options["boundary"]))
		return names, err == io.EOF || len(names) > 0
	case "application/x-www-form-urlencoded":
		form, err := url.ParseQuery(string(text))
		return slices.Collect(maps.Keys(form)), err == nil && bytes.Contains(text, []byte("="))
	}
	return nil, false
}

func keysOf(object []byte) (keys []string, ok bool) {
	var members map[string]json.RawMessage
	err := json.Unmarshal(object, &members)
	return slices.Collect(maps.Keys(members)), err == nil
}

// unknownKeys returns the keys of a JSON object that decoding it into the struct T drops.
func unknownKeys[T any](object []byte) []string {
	keys, _ := keysOf(object)
	for field := range reflect.TypeFor[T]().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		keys = slices.DeleteFunc(keys, func(key string) bool { return strings.EqualFold(key, name) })
	}
	return keys
}

// JSON refuses a valid JSON object if decoding it into the struct T drops something.
func JSON[T any](object []byte) error {
	var repeated []string
	if key, _, found := syntax.DuplicateKey(object); found {
		repeated = []string{key}
	}
	return Refusal(Describe("unknown JSON fields have no effect (%s); check their spelling", unknownKeys[T](object)),
		Describe("a JSON field is repeated (%s), which can lose its earlier value; give it once", repeated))
}

// unpinLine has the keys of a bulk line that apply to an unpin.
type unpinLine struct {
	Unpin   string `json:"unpin"`
	Name    string `json:"name"`
	Force   bool   `json:"force"`
	Confirm string `json:"confirm"`
}

// OfUnpin refuses a valid bulk line that unpins, if it has fields that may be meant to narrow that down.
func OfUnpin(line []byte) error {
	if !bytes.Contains(line, []byte(",")) {
		return nil
	}
	return Refusal(Describe("an unpin line takes only name, force and confirm, so its other fields have no effect (%s); omit them", unknownKeys[unpinLine](line)))
}
