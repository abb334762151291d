package restapi

import (
	"context"
	"iter"
	"net/http"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// Follows manages the followed names of the caller's namespace. Every method takes the caller from ctx
// (api.CallerOf). Names are in the form that api.ParseIPNSName returns.
type Follows interface {
	// AddFollow follows a name, or replaces the settings of its follow.
	AddFollow(ctx context.Context, spec api.FollowSpec) (api.Follow, error)
	Follows(ctx context.Context) iter.Seq2[api.Follow, error]
	Follow(ctx context.Context, name string) (api.Follow, error)
	// CheckFollow resolves a name now. A failed lookup is a result, not an error.
	CheckFollow(ctx context.Context, name string) (api.Follow, error)
	RemoveFollow(ctx context.Context, name string, keepPins bool) error
}

func (s *server) followOperations() []operation {
	follows := s.config.Follows
	if follows == nil {
		return nil
	}
	const byName = "/follows/ipns/{follow}"
	changeErrors := withCodes(targetErrors, api.CodeUnsupported)
	return []operation{
		op("POST", byName, s.addFollow, route.Route{
			Scope: api.ScopePin, Reach: route.OneNamespace,
			Summary: "Follows an IPNS key or a DNSLink domain, or replaces the settings of its follow. The pin options apply to each version; " +
				"`mode`, expiry, `protect`, `pin-update` and `user-allocations` are refused. It succeeds even if the name does not resolve yet.",
			Params: []route.Param{
				{Name: "keep", Kind: route.Integer, Description: "complete versions that stay pinned, from 1 (default) to 100"},
				{Name: "interval", Kind: route.Duration, Description: "time between checks, at most `24h`; default: `5m`; below `1m` needs the scope `admin`"},
				{Name: "pinset", Kind: route.Bool, Description: "the name points to a published pinset; pin its entries, up to `max-size` in all"},
			},
			Sets: []route.Set{pinParams}, Responses: []any{api.Follow{}},
			Errors: withCodes(changeErrors, api.CodeNotEnoughPeers, api.CodeOverQuota), Example: "keep=3&max-size=10GiB"}),
		s.withReadPoint(op("GET", "/follows", noParams(s.listFollows), route.Route{
			Scope: api.ScopeRead, Reach: route.AnyNamespace,
			Summary:   "Lists the followed names with their versions and last errors.",
			Responses: []any{api.Follow{}}, Stream: true})),
		s.withReadPoint(op("GET", byName, followHandler(s, follows.Follow), route.Route{
			Scope: api.ScopeRead, Reach: route.OneNamespace,
			Summary:   "Returns the follow of a name.",
			Responses: []any{api.Follow{}}, Errors: []api.Code{api.CodeNotFound, api.CodeUnsupported}})),
		op("POST", byName+"/check", followHandler(s, follows.CheckFollow), route.Route{
			Scope: api.ScopePin, Reach: route.OneNamespace,
			Summary: "Resolves a followed name now. If that fails, the response is 200 with the state `failing`. " +
				"If it takes over 20 seconds, it continues, and the state is `resolving`.",
			Responses: []any{api.Follow{}}, Errors: withCodes(changeErrors, api.CodeRateLimited)}),
		op("DELETE", byName, s.removeFollow, route.Route{
			Scope: api.ScopeUnpin, Reach: route.OneNamespace,
			Summary: "Stops following a name and unpins its versions. Other pins of the same CIDs stay.",
			Params:  []route.Param{{Name: "keep-pins", Kind: route.Bool, Description: "leave the versions pinned"}},
			Errors:  changeErrors}),
	}
}

// followName returns the canonical form of the name in the path. If it is invalid, it sets q.err.
func followName(r *http.Request, q *query) string {
	name, err := api.ParseIPNSName(pathVar(r, "follow"))
	if q.err == nil {
		q.err = err
	}
	return name
}

func (s *server) addFollow(w http.ResponseWriter, r *http.Request, q *query) {
	interval := q.duration("interval")
	if interval%time.Second != 0 {
		q.reject("interval", "a whole number of seconds, such as 90s")
	}
	spec := api.FollowSpec{Name: followName(r, q), Keep: q.integer("keep", 1), IntervalSeconds: int64(interval / time.Second),
		Pinset: q.boolean("pinset", false), Options: q.pinOptions(s.now())}
	if spec.Keep == 0 {
		q.reject("keep", "at least 1")
	}
	if q.err == nil {
		spec, q.err = spec.Normalized()
	}
	if q.err != nil {
		s.fail(w, r, q.err)
		return
	}
	added, err := s.config.Follows.AddFollow(r.Context(), spec)
	s.respond(w, r, added, err)
}

func (s *server) listFollows(w http.ResponseWriter, r *http.Request) {
	stream(s.responder, w, r, s.config.Follows.Follows(r.Context()), encodeValue)
}

// followHandler returns a handler that responds with the result of call for the name in the path.
func followHandler(s *server, call func(ctx context.Context, name string) (api.Follow, error)) handler {
	return func(w http.ResponseWriter, r *http.Request, q *query) {
		name := followName(r, q)
		if q.err != nil {
			s.fail(w, r, q.err)
			return
		}
		result, err := call(r.Context(), name)
		s.respond(w, r, result, err)
	}
}

func (s *server) removeFollow(w http.ResponseWriter, r *http.Request, q *query) {
	q.rejectUnread(r) // a misspelled keep-pins must not unpin
	name, keepPins := followName(r, q), q.boolean("keep-pins", false)
	err := q.err
	if err == nil {
		err = s.config.Follows.RemoveFollow(r.Context(), name, keepPins)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}
