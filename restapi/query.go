package restapi

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// query is a parsed query string. Each method parses one parameter and returns a default if it is
// absent or empty. The first error is kept in err, so a handler checks once at the end.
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

// checkSpelling rejects near misses of declared parameters, such as dry_run. Ignoring that one like
// other unknown parameters would turn a dry run into a real unpin.
func (p parameters) checkSpelling(values url.Values) error {
	for given := range values {
		if p[given] || strings.HasPrefix(given, "meta-") { // the rest of the name is a user's key
			continue
		}
		for name := range p {
			if normalizeName(given) == normalizeName(name) && !slices.Contains(ipfsClusterParams, name) {
				return api.Errorf(api.CodeInvalid, "unknown parameter %s; did you mean %s?", given, name)
			}
		}
	}
	return nil
}

// ipfsClusterParams are exempt from checkSpelling. IPFS Cluster ignores variant spellings of them,
// and its clients send some, such as no-copy and replication_factor_min.
var ipfsClusterParams = strings.Fields(`name mode replication replication-min replication-max shard-size

	user-allocations expire-at meta-KEY pin-update origins format layout chunker raw-leaves
	cid-version hash wrap-with-directory local progress stream-channels no-pin recursive hidden
	shard nocopy filter cids`)

// normalizeName lowercases a name and removes hyphens and underscores.
func normalizeName(name string) string {
	return separatorRemover.Replace(strings.ToLower(name))
}

var separatorRemover = strings.NewReplacer("-", "", "_", "")

func (q *query) reject(name, want string) {
	if q.err == nil {
		q.err = api.Errorf(api.CodeInvalid, "parameter %s invalid: %q is not %s", name, q.values.Get(name), want)
	}
}

// rejectWith records err, if it is not nil, as the error of a parameter.
func (q *query) rejectWith(name string, err error) {
	if q.err == nil && err != nil {
		q.err = api.Errorf(api.CodeInvalid, "parameter %s invalid: %w", name, err)
	}
}

// text returns a query parameter. Reading one that the route does not declare fails the request,
// which keeps the route table and the reference complete.
func (q *query) text(name string) string {
	if !q.known[name] && q.err == nil {
		q.err = api.Errorf(api.CodeInternal, "parameter %s is not declared in the route table", name)
	}
	return q.values.Get(name)
}

func (q *query) boolean(name string, unset bool) bool {
	text := q.text(name)
	if text == "" {
		return unset
	}
	out, err := strconv.ParseBool(text)
	if err != nil {
		q.reject(name, "true or false")
	}
	return out
}

func (q *query) integer(name string, unset int) int {
	text := q.text(name)
	if text == "" {
		return unset
	}
	out, err := strconv.Atoi(text)
	if err != nil {
		q.reject(name, "an integer")
	}
	return out
}

func (q *query) count(name string) int {
	out := q.integer(name, 0)
	if out < 0 {
		q.reject(name, "a non-negative integer")
	}
	return out
}

func (q *query) peer(name string) peer.ID {
	text := q.text(name)
	if text == "" {
		return ""
	}
	id, err := api.DecodePeer(text)
	q.rejectWith(name, err)
	return id
}

// duration parses a positive duration. It returns 0 if the parameter is absent.
func (q *query) duration(name string) time.Duration {
	text := q.text(name)
	if text == "" {
		return 0
	}
	d, err := syntax.Duration(text)
	if err != nil || d <= 0 {
		q.reject(name, "a duration, such as 2h")
	}
	return d
}

func (q *query) cid(name string) api.Cid {
	text := q.text(name)
	if text == "" {
		return api.Cid{}
	}
	out, err := api.ParseCid(text)
	q.rejectWith(name, err)
	return out
}

func (q *query) cids(name string) []api.Cid {
	var out []api.Cid
	for _, text := range q.commas(name) {
		c, err := api.ParseCid(text)
		q.rejectWith(name, err)
		out = append(out, c)
	}
	return out
}

// commas splits a comma-separated list.
func (q *query) commas(name string) []string {
	text := q.text(name)
	if text == "" {
		return nil
	}
	return strings.Split(text, ",")
}

// pinOptions parses the pin options in the query. expire-in is relative to now.
func (q *query) pinOptions(now time.Time) api.PinOptions {
	o, err := api.ReadPinOptions(q.values, now)
	if q.err == nil {
		q.err = err
	}
	return o
}

func (q *query) types(name string) []api.PinType {
	var out []api.PinType
	for _, text := range q.commas(name) {
		t, err := api.ParsePinType(text)
		q.rejectWith(name, err)
		out = append(out, t)
	}
	return out
}

// index parses a Raft log index. It returns 0 if the parameter is absent.
func (q *query) index(name string) uint64 {
	text := q.text(name)
	if text == "" {
		return 0
	}
	out, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		q.reject(name, "a log index (a non-negative integer)")
	}
	return out
}

// pinFilter parses the query parameters that select pins by name, metadata, peer, type and time.
func (q *query) pinFilter() api.PinFilter {
	f := api.PinFilter{Name: q.text("name"), NamePrefix: q.text("name-prefix"), Types: q.types("type"),
		Peer: q.peer("peer"), CreatedAfter: q.timestamp("created-after"), CreatedBefore: q.timestamp("created-before")}
	for name, values := range q.values {
		key, isMeta := strings.CutPrefix(name, "meta-")
		switch {
		case !isMeta:
			continue
		case key == "":
			q.rejectWith(name, api.Errorf(api.CodeInvalid, "missing key; use meta-KEY=VALUE"))
		case len(values) > 1:
			q.rejectWith(name, api.Errorf(api.CodeInvalid, "given %d times; a key can have only one value", len(values)))
		}
		if f.Meta == nil {
			f.Meta = map[string]string{}
		}
		f.Meta[key] = values[0]
	}
	return f
}

// timestamp parses a time in one of the formats of api.ParseTime.
func (q *query) timestamp(name string) time.Time {
	text := q.text(name)
	if text == "" {
		return time.Time{}
	}
	at, err := api.ParseTime(text)
	q.rejectWith(name, err)
	return at
}
