package route

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Watcher is implemented by a ResponseWriter that records the matched route.
type Watcher interface {
	// Routed is called with the route's path template.
	Routed(template string)
}

// Report passes template to the first Watcher among w and the writers it wraps. The template
// becomes a metric label, so it must not come from the client.
func Report(w http.ResponseWriter, template string) {
	for {
		if watcher, ok := w.(Watcher); ok {
			watcher.Routed(template)
			return
		}
		inner, ok := w.(interface{ Unwrap() http.ResponseWriter })
		if !ok {
			return
		}
		w = inner.Unwrap()
	}
}

// Route describes an API operation.
type Route struct {
	Method    string
	Path      string     // gorilla/mux template
	Scope     api.Scope  // what a caller needs: a scope, AnyCredential or Public; if empty, all are denied
	OrScope   api.Scope  // if set, also admits a caller; the handler then checks each operation
	Reach     Reach      // what the namespace parameter selects; All includes that parameter
	Audited   bool       // the handler's writes add their own audit records, so the router need not
	Summary   string     // description for the reference
	Params    []Param    // query parameters of this route only
	Sets      []Set      // query parameters shared with other routes
	Body      *Body      // nil if the request has no body
	ReadsBody bool       // the handler reads a body that another specification describes
	Responses []any      // a value of each response type; empty means 204
	Status    int        // success status of a route without Responses, if not 204
	Stream    bool       // the response is one JSON object per line, or 204 if there are none
	Media     string     // response media type; empty means application/json
	Errors    []api.Code // error codes besides those common to all routes
	Example   string     // query string of the example request
}

// Set is a group of query parameters that several routes share.
type Set struct {
	Name   string // heading in the reference, in lower case
	Params []Param
}

// All returns the route's own and shared parameters.
func (r Route) All() []Param {
	out := slices.Clone(r.Params)
	for _, set := range r.Sets {
		out = append(out, set.Params...)
	}
	if r.Reach != NoNamespace {
		out = append(out, r.Reach.Param())
	}
	return out
}

// Param describes a query parameter. Handlers can read only declared parameters.
type Param struct {
	Name        string // a name ending in "-KEY" matches every name with that prefix
	Kind        Kind
	Description string
	Repeatable  bool // the handler reads every value, not only the first
	// Unused, if not nil, gets a query that has the parameter, and its value. It returns the condition under which
	// that has no effect, such as "with count", or "".
	Unused func(query url.Values, value string) string
	// Conflicts means that the result then differs from what the parameter asks for, so the request is refused.
	Conflicts bool
}

// IsOn reports whether a parameter's value is neither empty nor a spelling of zero or false.
func IsOn(value string) bool {
	on, err := strconv.ParseBool(value)
	return on || err != nil && value != ""
}

// With returns the Param.Unused of a parameter that other overrides.
func With(other string) func(url.Values, string) string {
	return func(query url.Values, value string) string {
		if IsOn(value) && IsOn(query.Get(other)) {
			return "with " + other
		}
		return ""
	}
}

// Kind is the type of a parameter's value.
type Kind string

// Parameter types, as named in the references.
const (
	Text     Kind = "text"
	Bool     Kind = "true or false"
	Integer  Kind = "integer"
	Count    Kind = "integer, 0 or more"
	Cid      Kind = "CID"
	Cids     Kind = "CIDs"
	Peer     Kind = "peer ID"
	Names    Kind = "names"
	Time     Kind = "time"
	Duration Kind = "duration"
	Object   Kind = "JSON object"
)

// Body describes a request body.
type Body struct {
	Media       string
	Description string
	Schema      any    // a value of the type of the body or of each line; nil for raw bytes
	Example     string // example body, or curl arguments
}
