package restapi

import (
	"net/http"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/util/share"
)

const (
	maxConcurrentProofs = 4        // of one namespace
	proofMemory         = 30 << 20 // bytes that a storage proof holds until its client has read it
	proofQueueTimeout   = 10 * time.Second
)

var maintenancePeerParam = route.Param{Name: "peer", Kind: route.Peer, Description: "ID of the peer; default: the entire cluster"}

var policyParams = []route.Param{
	{Name: "from-min", Kind: route.Integer, Description: "with `from-max`, also change pins that have exactly these replication factors, " +
		"even if they were set explicitly; default: only pins that inherited theirs"},
	{Name: "from-max", Kind: route.Integer, Description: "maximum replication factor to match; requires `from-min`"},
}

func (s *server) repairOperations() []operation {
	const stillRuns = "New pins are still allocated. Cluster-wide maintenance still repairs pins below their minimum replication."
	return []operation{
		op("GET", "/repair", noParams(s.repair), route.Route{
			Scope:     api.ScopeAdmin,
			Summary:   "Shows repair progress: the pins waiting to move, how many have moved, the rate, and what is blocking moves.",
			Responses: []any{api.Repair{}}, Errors: leaderReadErrors}),
		op("GET", "/maintenance", s.maintain(api.MaintenanceRequest{}), route.Route{
			Scope:     api.ScopeAdmin,
			Summary:   "Lists the active maintenance windows and those that expired within the last day.",
			Responses: []any{[]api.Maintenance{}}, Errors: leaderReadErrors}),
		op("POST", "/maintenance", s.maintain(api.MaintenanceRequest{Begin: true}), route.Route{
			Scope:   api.ScopeAdmin,
			Summary: "Starts or extends a maintenance window, during which no replicas are moved off the peer (or off any peer). " + stillRuns,
			Params: []route.Param{
				maintenancePeerParam,
				{Name: "for", Kind: route.Duration, Description: "length of the window, such as `2h`, at most a week; default: `1h`"},
			},
			Responses: []any{[]api.Maintenance{}}, Errors: withCodes(targetErrors, api.CodeUnsupported)}),
		op("DELETE", "/maintenance", s.maintain(api.MaintenanceRequest{End: true}), route.Route{
			Scope:   api.ScopeAdmin,
			Summary: "Ends a maintenance window.",
			Params:  []route.Param{maintenancePeerParam}, Responses: []any{[]api.Maintenance{}},
			Errors: withCodes(targetErrors, api.CodeUnsupported)}),
		op("GET", "/rebalance", noParams(s.rebalance(api.RebalanceRequest{})), route.Route{
			Scope:     api.ScopeAdmin,
			Summary:   "Shows the utilization of the peers and the progress of a rebalance.",
			Responses: []any{api.Rebalance{}}, Errors: leaderReadErrors}),
		op("GET", "/rebalance/plan", noParams(s.rebalance(api.RebalanceRequest{Plan: true})), route.Route{
			Scope:     api.ScopeAdmin,
			Summary:   "Shows what a rebalance would move and the resulting utilization, without changing anything.",
			Responses: []any{api.Rebalance{}}, Errors: leaderReadErrors}),
		op("POST", "/rebalance", noParams(s.rebalance(api.RebalanceRequest{Begin: true})), route.Route{
			Scope: api.ScopeAdmin,
			Summary: "Starts moving pins from fuller peers to emptier ones, within the repair rate limit. " +
				"A peer keeps its copy until the new one is complete.",
			Responses: []any{api.Rebalance{}}, Errors: withCodes(writeErrors, api.CodeUnsupported)}),
		op("DELETE", "/rebalance", noParams(s.rebalance(api.RebalanceRequest{Cancel: true})), route.Route{
			Scope:     api.ScopeAdmin,
			Summary:   "Cancels the rebalance. Pins that have moved stay where they are.",
			Responses: []any{api.Rebalance{}}, Errors: withCodes(writeErrors, api.CodeUnsupported)}),
	}
}

func (s *server) storageOperations() []operation {
	return []operation{
		op("GET", "/scrub", s.scrub(api.ScrubRequest{}), route.Route{
			Scope:   api.ScopeAdmin,
			Summary: "Shows scrub progress. A scrub verifies every pinned block and refetches corrupt or missing ones from other peers.",
			Params:  []route.Param{scrubPeerParam}, Responses: []any{[]api.Scrub{}}, Errors: scrubErrors}),
		op("POST", "/scrub", s.scrub(api.ScrubRequest{Start: true}), route.Route{
			Scope:   api.ScopeAdmin,
			Summary: "Starts a scrub now, limited by `scrub.bytes_per_second`, or resumes a paused one.",
			Params:  []route.Param{scrubPeerParam}, Responses: []any{[]api.Scrub{}}, Errors: scrubErrors}),
		op("POST", "/scrub/pause", s.scrub(api.ScrubRequest{Pause: true}), route.Route{
			Scope:   api.ScopeAdmin,
			Summary: "Pauses scrubbing. It resumes automatically when the pause ends.",
			Params: []route.Param{
				scrubPeerParam,
				{Name: "for", Kind: route.Duration, Description: "length of the pause, such as `2h`, at most `720h`; default: `24h`"},
			},
			Responses: []any{[]api.Scrub{}}, Errors: scrubErrors}),
		op("GET", "/pins/{cid}/proof", s.refreshed(s.prove), route.Route{
			Scope: api.ScopeRead, Reach: route.AnyNamespace,
			Summary: "Challenges the holders of a pin and returns their signed storage proofs with the sampled blocks. " +
				"Verify the result offline with `cluster-ctl proof verify`.",
			Params: []route.Param{
				{Name: "nonce", Kind: route.Text, Description: "unpredictable string of 8 to 256 bytes that selects the blocks; default: random"},
			},
			Responses: []any{api.Proof{}}, Errors: []api.Code{api.CodeNotFound, api.CodeGone, api.CodeUnavailable}}),
		op("GET", "/usage", s.refreshed(s.usage), route.Route{
			Scope: api.ScopeRead, Reach: route.AnyNamespace,
			Summary: "Shows the size of the pinned content, in total and per peer. Without a filter the result is cheap and a few seconds old; " +
				"with one, the peers are queried for each pin.",
			Sets: []route.Set{filterParams}, Responses: []any{api.Usage{}}, Example: "name-prefix=backups/"}),
	}
}

func (s *server) policyOperations() []operation {
	return []operation{
		op("GET", "/policy", s.policy(api.PolicyRequest{}), route.Route{
			Scope:     api.ScopeAdmin,
			Summary:   "Shows the default replication factors and placement constraints, and the progress of applying them to existing pins.",
			Responses: []any{api.PolicyChange{}}, Errors: leaderReadErrors}),
		op("GET", "/policy/diff", s.policy(api.PolicyRequest{Diff: true}), route.Route{
			Scope:   api.ScopeAdmin,
			Summary: "Shows what applying the defaults to existing pins would change, without changing anything.",
			Params:  policyParams, Responses: []any{api.PolicyChange{}}, Errors: leaderReadErrors}),
		op("POST", "/policy", s.policy(api.PolicyRequest{Begin: true}), route.Route{
			Scope:   api.ScopeAdmin,
			Summary: "Starts applying the defaults to existing pins, within the repair rate limit. Explicitly set options are kept.",
			Params:  policyParams, Responses: []any{api.PolicyChange{}},
			Errors: withCodes(writeErrors, api.CodeUnsupported, api.CodeNotEnoughPeers)}),
		op("DELETE", "/policy", s.policy(api.PolicyRequest{Cancel: true}), route.Route{
			Scope:     api.ScopeAdmin,
			Summary:   "Stops applying the defaults. Pins that have changed stay as they are.",
			Responses: []any{api.PolicyChange{}}, Errors: withCodes(writeErrors, api.CodeUnsupported)}),
	}
}

var (
	scrubPeerParam = route.Param{Name: "peer", Kind: route.Peer, Description: "ID of the only peer to apply this to; default: all peers"}
	scrubErrors    = []api.Code{api.CodeNotFound, api.CodeUnsupported}
)

func (s *server) repair(w http.ResponseWriter, r *http.Request) {
	repair, err := s.service.Repair(r.Context())
	repair.Sources = nonNil(repair.Sources)
	s.respond(w, r, repair, err)
}

func (s *server) rebalance(req api.RebalanceRequest) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		rebalance, err := s.service.Rebalance(r.Context(), req)
		rebalance.Peers = nonNil(rebalance.Peers)
		s.respond(w, r, rebalance, err)
	}
}

func (s *server) usage(w http.ResponseWriter, r *http.Request, q *query) {
	filter := q.pinFilter()
	if q.err != nil {
		s.fail(w, r, q.err)
		return
	}
	usage, err := s.service.Usage(r.Context(), filter)
	usage.Peers = nonNil(usage.Peers)
	s.respond(w, r, usage, err)
}

func (s *server) prove(w http.ResponseWriter, r *http.Request, q *query) {
	in := api.Challenge{Nonce: q.text("nonce")}
	var err error
	if in.Cid, err = api.ParseCid(pathVar(r, "cid")); err == nil {
		err = q.err
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	slot := s.proofSlots.Lease(api.CallerOf(r.Context()).In())
	defer slot.Close()
	if err = slot.Await(r.Context(), 1, proofQueueTimeout); err == nil {
		err = share.Of(r.Context()).Hold(r.Context(), proofMemory)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	proof, err := s.service.Prove(r.Context(), in)
	if err == nil && s.config.PermitProof != nil {
		err = s.config.PermitProof(proof)
	}
	proof.Blocks, proof.Peers = nonNil(proof.Blocks), nonNil(proof.Peers)
	s.respond(w, r, proof, err)
}

func (s *server) scrub(req api.ScrubRequest) handler {
	return func(w http.ResponseWriter, r *http.Request, q *query) {
		req := req
		req.Peer = q.peer("peer")
		if req.Pause {
			req.For = q.duration("for")
		}
		if q.err != nil {
			s.fail(w, r, q.err)
			return
		}
		all, err := s.service.Scrub(r.Context(), req)
		s.respond(w, r, nonNil(all), err)
	}
}

func (s *server) maintain(req api.MaintenanceRequest) handler {
	return func(w http.ResponseWriter, r *http.Request, q *query) {
		req := req
		if req.Begin || req.End {
			req.Peer = q.peer("peer")
		}
		if req.Begin {
			req.For = q.duration("for")
		}
		if q.err != nil {
			s.fail(w, r, q.err)
			return
		}
		all, err := s.service.Maintain(r.Context(), req)
		s.respond(w, r, nonNil(all), err)
	}
}

func (s *server) policy(req api.PolicyRequest) handler {
	return func(w http.ResponseWriter, r *http.Request, q *query) {
		req := req
		if req.Diff || req.Begin {
			req.FromMin, req.FromMax = q.integer("from-min", 0), q.integer("from-max", 0)
			q.rejectWith("from-min", req.Validate())
		}
		if q.err != nil {
			s.fail(w, r, q.err)
			return
		}
		change, err := s.service.Policy(r.Context(), req)
		s.respond(w, r, change, err)
	}
}
