package restapi

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// electionWait is how long a read that cannot do without a leader waits for one.
const electionWait = 3 * time.Second

var (
	errBehind = api.Errorf(api.CodeNoLeader, "this peer cannot catch up with a leader, so it may lack recent writes; retry, or use another peer")
	// errBehindUnlessLocal is for the routes that have the consistency parameters.
	errBehindUnlessLocal = api.Errorf(api.CodeNoLeader, "%s. To read what this peer has, add --local-read, or local-read=true in the REST API", errBehind.Message)
)

// behindKey marks a request that is served from a pinset that may be out of date. Its value replaces not_found.
type behindKey struct{}

// errIfBehind returns an error if the peer cannot know that what the request asks for is absent.
func errIfBehind(r *http.Request) *api.Error {
	err, _ := r.Context().Value(behindKey{}).(*api.Error)
	return err
}

// withReadPoint adds the consistency parameters to an operation. The handler waits for the requested consistency,
// and reports the applied log index in a header. If none is requested, a peer that cannot catch up serves only
// the requests for which servesBehind is true.
func (s *server) withReadPoint(o entry, servesBehind func(*query) bool) entry {
	o.Sets = slices.Concat(o.Sets, ops.Consistency.Sets())
	o.Errors = route.WithCodes(o.Errors, api.CodeNoLeader)
	handle := o.serve
	o.serve = func(w http.ResponseWriter, r *http.Request, q *query) {
		at, err := readPoint(r, q)
		switch {
		case err != nil:
		case at != api.ReadPoint{}:
			at.Local = false // the service reads locally by default
		case servesBehind(q):
			r = s.refresh(w, r, errBehindUnlessLocal)
		case !s.catchUp(r.Context()):
			err = errBehindUnlessLocal
		}
		var index uint64
		if err == nil {
			index, err = s.service.ReadAt(r.Context(), at)
		}
		if err != nil {
			s.fail(w, r, err)
			return
		}
		w.Header().Set(headerIndex, strconv.FormatUint(index, 10))
		handle(w, r, q)
	}
	return o
}

func readPoint(r *http.Request, q *query) (at api.ReadPoint, _ error) {
	if r.URL.RawQuery == "" {
		return at, nil
	}
	if at = read(q, ops.Consistency, at); q.err != nil {
		return at, q.err
	}
	if at.Consistent && at.Local {
		return at, api.Errorf(api.CodeInvalid, "a read cannot be both consistent and local; omit consistent or local-read")
	}
	return at, nil
}

// asksOnlyThisPeer returns a test for local=true, if a route with these parameters has it.
func asksOnlyThisPeer(declared []route.Param) func(*query) bool {
	hasLocal := slices.ContainsFunc(declared, func(p route.Param) bool { return p.Name == "local" })
	return func(q *query) bool {
		local, _ := strconv.ParseBool(q.values.Get("local")) // the handler refuses an invalid value
		return hasLocal && local
	}
}

// refreshed makes a handler that has no consistency parameters see the writes made through other peers.
func (s *server) refreshed(serve handler) handler {
	return func(w http.ResponseWriter, r *http.Request, q *query) { serve(w, s.refresh(w, r, errBehind), q) }
}

// refresh waits for the writes that a client behind a load balancer has made through other peers (INV-MINE).
// If it cannot get them, it warns, and returns a request that fails with unknown in place of not_found.
func (s *server) refresh(w http.ResponseWriter, r *http.Request, unknown *api.Error) *http.Request {
	if s.config.Refresh == nil || s.config.Refresh(r.Context()) {
		return r
	}
	route.Warn(w.Header(), "this peer could not catch up with a leader, so the response may lack recent writes")
	return r.WithContext(context.WithValue(r.Context(), behindKey{}, unknown))
}

// catchUp waits for those writes, and briefly for an election. It reports whether this peer has them.
func (s *server) catchUp(ctx context.Context) bool {
	if s.config.Refresh == nil || s.config.Refresh(ctx) {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, electionWait)
	defer cancel()
	_, err := s.service.ReadAt(ctx, api.ReadPoint{Consistent: true})
	return err == nil
}
