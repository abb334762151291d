package restapi

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

// query is a parsed query string. The first error is kept in err, so a handler checks once at the end.
type query struct {
	values url.Values
	known  parameters
	err    error
}

func parseQuery(r *http.Request, known parameters) *query {
	q := &query{known: known}
	if r.URL.RawQuery == "" {
		return q
	}
	values, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		q.err = api.Errorf(api.CodeInvalid, "invalid query string: %w", err)
		return q
	}
	if known.respell(values) {
		r.URL.RawQuery = values.Encode() // some handlers keep it
	}
	q.values, q.err = values, known.checkSpelling(values)
	return q
}

// parameters holds the names of a route's declared parameters.
type parameters map[string]bool

func newParamSet(list []route.Param) parameters {
	out := parameters{}
	for _, p := range list {
		out[p.Name] = true
	}
	return out
}

// checkSpelling rejects near misses of declared parameters, such as dry_run.
func (p parameters) checkSpelling(values url.Values) error {
	for given := range values {
		if name := p.resembling(given); name != "" {
			return api.Errorf(api.CodeInvalid, "unknown parameter %s; did you mean %s?", given, name)
		}
	}
	return nil
}

// resembling returns the declared parameter of which given is a variant spelling, or "".
func (p parameters) resembling(given string) string {
	if p[given] || strings.HasPrefix(given, "meta-") { // the rest of the name is a user's key
		return ""
	}
	normal := strings.Replace(normalizeName(given), "replicationfactor", "replication", 1)
	for name := range p {
		if normal == normalizeName(name) {
			return name
		}
	}
	return ""
}

// respell gives the variant spellings of ipfsClusterParams their declared names, and reports whether it found any.
func (p parameters) respell(values url.Values) (changed bool) {
	for given, list := range values {
		if name := p.resembling(given); slices.Contains(ipfsClusterParams, name) {
			values[name], changed = append(values[name], list...), true
			delete(values, given)
		}
	}
	return changed
}

// ipfsClusterParams have variant spellings that its clients send, such as no-copy and replication_factor_min.
var ipfsClusterParams = strings.Fields(`name mode replication replication-min replication-max shard-size
	user-allocations expire-at pin-update origins format layout chunker raw-leaves
	cid-version hash wrap-with-directory local progress stream-channels no-pin recursive hidden
	shard nocopy filter cids`)

// normalizeName lowercases a name and removes hyphens and underscores.
func normalizeName(name string) string {
	return separatorRemover.Replace(strings.ToLower(name))
}

var separatorRemover = strings.NewReplacer("-", "", "_", "")

// text returns a query parameter. Reading one that the route does not declare fails the request,
// which keeps the route table and the reference complete.
func (q *query) text(name string) string {
	if !q.known[name] && q.err == nil {
		q.err = api.Errorf(api.CodeInternal, "parameter %s is not declared in the route table", name)
	}
	return q.values.Get(name)
}

func (q *query) boolean(name string) bool {
	text := q.text(name)
	if text == "" {
		return false
	}
	out, err := param.Bool.Parse(text)
	if q.err == nil {
		q.err = param.Invalid(name, err)
	}
	return out
}

// pinOptions parses the pin options in the query. expire-in is relative to now.
func (q *query) pinOptions(now time.Time) api.PinOptions {
	o, err := api.ReadPinOptions(q.values, now)
	if q.err == nil {
		q.err = err
	}
	return o
}

// read parses declared parameters over their defaults. They must not include relative times.
func read[In any](q *query, params param.List[In], in In) In {
	if q.err == nil {
		q.err = params.Read(&in, param.Source{Query: q.values})
	}
	return in
}

// rejectUnread fails a request that has a parameter that is undeclared, empty or repeated. Other routes take an empty
// one for absent, but here that could create a namespace without its quota or a token without its expiry.
func (q *query) rejectUnread(r *http.Request) {
	for _, name := range slices.Sorted(maps.Keys(q.values)) {
		switch values := q.values[name]; {
		case q.err != nil:
		case !q.known[name] && name != route.NamespaceParam && (r.Method != http.MethodGet || !slices.Contains(clientWideParams, name)):
			q.err = api.Errorf(api.CodeInvalid, "unknown parameter %q; the parameters are %s",
				name, strings.Join(slices.Sorted(maps.Keys(q.known)), ", "))
		case len(values) > 1:
			q.err = api.Errorf(api.CodeInvalid, "parameter %s is given %d times; give it once", name, len(values))
		case values[0] == "":
			q.err = api.Errorf(api.CodeInvalid, "parameter %s is empty; give it a value or omit it", name)
		}
	}
}
