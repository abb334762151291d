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
	"github.com/holdfast-ipfs/holdfast/internal/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// query is a parsed query string. Its methods read one parameter each; an
// absent or empty one is the default. The first parameter that does not parse
// is kept as err, so that a caller asks once, after the last.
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
		q.err = api.Errorf(api.CodeInvalid, "the query string does not parse: %w", err)
		return q
	}
	q.values, q.err = values, known.misspelt(values)
	return q
}

// parameters are the names of those that the table of routes has for a route.
type parameters map[string]bool

func newParameters(list []route.Param) parameters {
	out := parameters{}
	for _, p := range list {
		out[p.Name] = true
	}
	return out
}

// misspelt refuses what stands in the table in other letters, such as dry_run. To pass over
// it, as over what nobody here knows, could unpin where a look was asked for.
func (p parameters) misspelt(values url.Values) error {
	for given := range values {
		if p[given] || strings.HasPrefix(given, "meta-") { // behind that stands a key of the user's
			continue
		}
		for name := range p {
			if bare(given) == bare(name) && !slices.Contains(inherited, name) {
				return api.Errorf(api.CodeInvalid, "unknown parameter %s; it is written %s", given, name)
			}
		}
	}
	return nil
}

// inherited are the parameters of IPFS Cluster. It passes over other spellings of them, and
// clients that were written for it send some, such as no-copy and replication_factor_min.
var inherited = strings.Fields(`name mode replication replication-min replication-max shard-size
	user-allocations expire-at meta-KEY pin-update origins format layout chunker raw-leaves
	cid-version hash wrap-with-directory local progress stream-channels no-pin recursive hidden
	shard nocopy filter cids`)

// bare is a name without what people mix up.
func bare(name string) string {
	return mixedUp.Replace(strings.ToLower(name))
}

var mixedUp = strings.NewReplacer("-", "", "_", "")

func (q *query) reject(name, want string) {
	if q.err == nil {
		q.err = api.Errorf(api.CodeInvalid, "parameter %s invalid: %q is not %s", name, q.values.Get(name), want)
	}
}

// rejectWith keeps an error of a parser as the one of a parameter.
func (q *query) rejectWith(name string, err error) {
	if q.err == nil && err != nil {
		q.err = api.Errorf(api.CodeInvalid, "parameter %s invalid: %w", name, err)
	}
}

// text reads a parameter. One that the table does not have would be missing in
// the documents: its route fails whatever it is asked.
func (q *query) text(name string) string {
	if !q.known[name] && q.err == nil {
		q.err = api.Errorf(api.CodeInternal, "parameter %s does not stand in the table of routes", name)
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
		q.reject(name, "a whole number")
	}
	return out
}

func (q *query) count(name string) int {
	out := q.integer(name, 0)
	if out < 0 {
		q.reject(name, "a number from 0")
	}
	return out
}

// peer reads the ID of a peer; "": none is given.
func (q *query) peer(name string) peer.ID {
	text := q.text(name)
	if text == "" {
		return ""
	}
	id, err := api.DecodePeer(text)
	q.rejectWith(name, err)
	return id
}

// duration reads how long something takes; 0: that is not said.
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

// commas splits a list; an absent or empty parameter has no items.
func (q *query) commas(name string) []string {
	text := q.text(name)
	if text == "" {
		return nil
	}
	return strings.Split(text, ",")
}

// pinOptions reads what every endpoint that pins accepts. now is for
// expire-in.
func (q *query) pinOptions(now time.Time) api.PinOptions {
	o, err := api.ReadPinOptions(q.values, now)
	if q.err == nil {
		q.err = err
	}
	return o
}
