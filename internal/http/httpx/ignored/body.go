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

	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// maxBody is how many bytes of an unexpected body are read to find its fields.
const maxBody = 16 << 10

const (
	bodyAdvice  = "; give parameters in the query string"
	unreadBody  = "the request body has no effect" + bodyAdvice
	unreadNames = "the fields of the request body have no effect (%s)" + bodyAdvice
)

// Route warns of the body of r, unless its route reads one. It waits for no body of a client without credentials.
func Route(h http.Header, r *http.Request, of *route.Route) {
	switch {
	case of.Body != nil || of.ReadsBody:
	case of.Scope != route.Public:
		Body(h, r)
	case r.ContentLength > 0:
		route.Warn(h, unreadBody)
	}
}

// Body warns if r has a body, and names the fields of a small form or JSON object. The body can still be read.
func Body(h http.Header, r *http.Request) {
	if r.ContentLength == 0 || r.Body == nil {
		return
	}
	if r.ContentLength > maxBody || r.Header.Get("Expect") != "" { // reading would ask the client to send it
		route.Warn(h, unreadBody)
		return
	}
	start, _ := io.ReadAll(io.LimitReader(r.Body, maxBody)) // the route does not depend on its body
	r.Body = readCloser{io.MultiReader(bytes.NewReader(start), r.Body), r.Body}
	if names, parsed := fieldsOf(start, r.Header.Get("Content-Type")); parsed {
		Warn(h, unreadNames, names)
	} else {
		route.Warn(h, unreadBody)
	}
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

// JSON warns of what decoding a valid JSON object into the struct T drops.
func JSON[T any](h http.Header, object []byte) {
	Warn(h, "unknown JSON fields have no effect (%s); check their spelling", unknownKeys[T](object))
	if key, _, repeated := syntax.DuplicateKey(object); repeated {
		Warn(h, "a JSON field is repeated (%s), which can lose its earlier value; give it once", []string{key})
	}
}

// unpinLine has the keys of a bulk line that apply to an unpin.
type unpinLine struct {
	Unpin   string `json:"unpin"`
	Name    string `json:"name"`
	Force   bool   `json:"force"`
	Confirm string `json:"confirm"`
}

// OfUnpin returns the warning for a valid bulk line that unpins, or "".
func OfUnpin(line []byte) string {
	if !bytes.Contains(line, []byte(",")) {
		return ""
	}
	return describe("an unpin line takes only name, force and confirm, so its other fields have no effect (%s)", unknownKeys[unpinLine](line))
}
