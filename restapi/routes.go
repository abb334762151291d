package restapi

import (
	"net/http"
	"slices"
	"strconv"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// operation is an entry of the route table, from which the router, docs/reference/rest.md and
// openapi.yaml are built.
type operation struct {
	route.Route
	serve handler
}

// op builds an operation from its handler and its description.
func op(method, path string, serve handler, r route.Route) operation {
	r.Method, r.Path = method, path
	return operation{r, serve}
}

// handler serves a request with its parsed query.
type handler func(http.ResponseWriter, *http.Request, *query)

// noParams adapts a handler that takes no query parameters.
func noParams(h http.HandlerFunc) handler {
	return func(w http.ResponseWriter, r *http.Request, _ *query) { h(w, r) }
}

// Error codes shared by groups of routes.
var (
	writeErrors      = []api.Code{api.CodeConflict, api.CodeNoLeader, api.CodeUnknownOutcome}
	allocateErrors   = withCodes(writeErrors, api.CodeNotEnoughPeers, api.CodeOverQuota)
	targetErrors     = withCodes(writeErrors, api.CodeNotFound)
	leaderReadErrors = []api.Code{api.CodeNoLeader, api.CodeUnsupported}
)

func withCodes(codes []api.Code, more ...api.Code) []api.Code { return slices.Concat(codes, more) }

func (s *server) operations() []operation {
	return slices.Concat(s.pinOperations(), s.unpinOperations(), s.listOperations(), s.peerOperations(), s.nodeOperations(),
		s.repairOperations(), s.storageOperations(), s.policyOperations(), s.healthOperations(), s.monitorOperations(),
		s.orbitDBOperations(),
		s.eventOperations(),
		s.overviewOperations(), s.contentOperations(),
		s.publicationOperations(),
		s.nameOperations(),
		s.webhookOperations(),
		s.followOperations(),
		s.tenancyOperations(), s.uploadOperations())
}

func (s *server) healthOperations() []operation {
	out := []operation{
		op("GET", "/health", noParams(serveLiveness), route.Route{
			Scope:   route.Public,
			Summary: "Liveness probe: succeeds while the process is serving. Needs no credentials."}),
		op("GET", "/health/ready", noParams(readinessHandler(s.service)), route.Route{
			Scope: route.Public,
			Summary: "Readiness probe: 200 if the peer can accept writes, otherwise 503 with the reasons. " +
				"Callers without the `metrics` scope get only their names.",
			Responses: []any{api.Readiness{}}, Errors: []api.Code{api.CodeUnavailable}}),
		op("GET", "/health/alerts", s.alerts, route.Route{
			Scope:   api.ScopeMetrics,
			Summary: "Lists the active alerts, newest first.",
			Params: []route.Param{
				{Name: "history", Kind: route.Bool, Description: "list the last 1,000 alerts that this peer has seen, including resolved ones"},
			},
			Responses: []any{[]api.Alert{}, []api.AlertRecord{}}}),
	}
	out = append(out, op("POST", "/token", noParams(s.rejectTokenRequest), route.Route{
		Scope: api.ScopeAdmin,
		Summary: "Issues a bearer token for the request's user name and password. It is valid for a day on every peer that has this user. " +
			"An API token cannot be exchanged for one.",
		Responses: []any{api.AccessToken{}}, Errors: []api.Code{api.CodeUnauthorized}}))
	if s.config.Metrics != nil {
		out = append(out, op("GET", "/metrics", noParams(s.config.Metrics.ServeHTTP), route.Route{
			Scope:     api.ScopeMetrics,
			Summary:   "Returns this peer's Prometheus metrics.",
			Responses: []any{""}, Media: "text/plain"}))
	}
	return out
}

func (s *server) peerOperations() []operation {
	return []operation{
		s.withReadPoint(op("GET", "/id", noParams(s.id), route.Route{
			Scope:     route.AnyCredential,
			Summary:   "Describes this peer. A token without the `metrics` scope gets only its identity and version.",
			Responses: []any{api.ID{}}})),
		op("GET", "/version", noParams(s.version), route.Route{
			Scope:   route.AnyCredential,
			Summary: "Returns this peer's version.", Responses: []any{api.Version{}}}),
		op("GET", "/capabilities", noParams(s.capabilities), route.Route{
			Scope: route.AnyCredential,
			Summary: "Lists this peer's routes and the query parameters that each supports. " +
				"Unknown parameters are ignored, so check here before you rely on a new one.",
			Responses: []any{api.Capabilities{}}}),
		s.withReadPoint(op("GET", "/peers", noParams(s.listPeers), route.Route{
			Scope:     api.ScopeAdmin,
			Summary:   "Lists the peers. A peer that does not respond has an `error`.",
			Responses: []any{api.ID{}}, Stream: true})),
		op("POST", "/peers", noParams(s.addPeer), route.Route{
			Scope:   api.ScopeAdmin,
			Summary: "Always fails, with instructions for joining a peer with a token.", Errors: []api.Code{api.CodeUnsupported}}),
		op("DELETE", "/peers/{peer}", s.removePeer, route.Route{
			Scope:   api.ScopeAdmin,
			Summary: "Removes a peer from the cluster and reallocates its pins.",
			Params: []route.Param{
				{Name: "force", Kind: route.Bool, Description: "remove it even if pins would be lost or the remaining voters are not a quorum"},
			},
			Errors: targetErrors}),
		op("POST", "/peers/{peer}/promote", noParams(s.setRole(api.RoleVoter)), route.Route{
			Scope:   api.ScopeAdmin,
			Summary: "Requests that a peer be a Raft voter.", Errors: targetErrors}),
		op("POST", "/peers/{peer}/demote", noParams(s.setRole(api.RoleLearner)), route.Route{
			Scope:   api.ScopeAdmin,
			Summary: "Requests that a peer be a learner, which never votes.", Errors: targetErrors}),
		op("POST", "/peers/{peer}/auto", noParams(s.setRole(api.RoleAuto)), route.Route{
			Scope:   api.ScopeAdmin,
			Summary: "Lets the leader decide whether a peer votes.", Errors: targetErrors}),
		op("POST", "/peers/{peer}/lead", noParams(s.transferLeadership), route.Route{
			Scope:   api.ScopeAdmin,
			Summary: "Transfers leadership to a voter.", Errors: targetErrors}),
		op("GET", "/peers/{peer}/drain", noParams(s.drain(api.DrainRequest{})), route.Route{
			Scope:     api.ScopeAdmin,
			Summary:   "Shows the progress of a drain, which moves a peer's pins to other peers so that it can be removed.",
			Responses: []any{api.Drain{}}, Errors: targetErrors}),
		op("POST", "/peers/{peer}/drain", noParams(s.drain(api.DrainRequest{Begin: true})), route.Route{
			Scope:     api.ScopeAdmin,
			Summary:   "Starts draining a peer and returns the progress.",
			Responses: []any{api.Drain{}}, Errors: withCodes(targetErrors, api.CodeUnsupported)}),
		op("DELETE", "/peers/{peer}/drain", noParams(s.drain(api.DrainRequest{Cancel: true})), route.Route{
			Scope:     api.ScopeAdmin,
			Summary:   "Cancels a drain. The peer keeps the pins that it still has.",
			Responses: []any{api.Drain{}}, Errors: withCodes(targetErrors, api.CodeUnsupported)}),
	}
}

func (s *server) nodeOperations() []operation {
	return []operation{
		op("POST", "/ipfs/gc", s.repoGC, route.Route{
			Scope:   api.ScopeAdmin,
			Summary: "Runs garbage collection on the IPFS nodes, one at a time. If the client disconnects, the run stops.",
			Params: []route.Param{
				localParam,
				{Name: "progress", Kind: route.Bool, Description: "stream progress: first the waiting peers, then the current peer's progress every " +
					"second"},
			},
			Responses: []any{api.GlobalRepoGC{}, api.RepoGCStep{}}}),
		op("GET", "/ipfs/pins", noParams(s.listNodePins), route.Route{
			Scope: api.ScopeAdmin,
			Summary: "Lists the pre-existing pins of this peer's IPFS node: " +
				"those that the cluster did not create, such as the pins of a repository taken over from Kubo.",
			Responses: []any{api.NodePin{}}, Stream: true}),
		op("DELETE", "/ipfs/pins/{cid}", noParams(s.removeNodePin), route.Route{
			Scope:   api.ScopeAdmin,
			Summary: "Removes a pre-existing pin from this peer's IPFS node. Content in the cluster's pinset is not affected.",
			Errors:  []api.Code{api.CodeNotFound}}),
		op("POST", "/ipfs/pins/handover", noParams(s.handOver), route.Route{
			Scope: api.ScopeAdmin,
			Summary: "Removes the pre-existing pins that the cluster now covers, " +
				"either on this peer or with enough complete copies on other peers.",
			Responses: []any{api.Handover{}}, Errors: []api.Code{api.CodeNoLeader}}),
	}
}

// The two ways to name what is pinned or unpinned.
const (
	byCid  = "/pins/{cid}"
	byPath = "/pins/{space:ipfs|ipns|ipld}/{path:.+}"
)

func (s *server) pinOperations() []operation {
	return []operation{
		// Routes are matched in order, so the most frequent come first, except where a more specific route
		// must precede them.
		op("POST", "/pins/recover", s.recoverAll, route.Route{
			Scope: api.ScopePin, Reach: route.OneNamespace,
			Summary: "Retries all failed pins now and lists them.",
			Params:  []route.Param{localParam}, Responses: []any{api.GlobalPinInfo{}}, Stream: true}),
		op("POST", "/pins/sync", s.recoverAll, route.Route{
			Scope: api.ScopePin, Reach: route.OneNamespace,
			Summary: "Former IPFS Cluster name of `POST /pins/recover`.",
			Params:  []route.Param{localParam}, Responses: []any{api.GlobalPinInfo{}}, Stream: true}),
		op("POST", byCid, s.pin, route.Route{
			Scope: api.ScopePin, Reach: route.OneNamespace,
			Summary: "Pins a CID or updates its pin. Success means that a quorum has stored the pin; the blocks are fetched afterwards.",
			Params:  []route.Param{forcePinParam}, Sets: []route.Set{pinParams}, Responses: []any{api.Pin{}},
			Errors: withCodes(allocateErrors, api.CodeProtected), Example: "name=docs&replication-min=2&meta-project=a"}),
		op("POST", "/pins", s.bulk, route.Route{
			Scope: api.ScopePin, OrScope: api.ScopeUnpin, Reach: route.OneNamespace,
			Summary: "Pins or unpins one CID or path per line, and returns one pin or error per line, in order. " +
				"Each line needs the scope of its operation. See [bulk operations](../guides/bulk.md).",
			Params: []route.Param{
				{Name: "line", Kind: route.Count, Description: "number of the first line, when an input is sent in several requests; default: 1"},
				dryRunParam,
			},
			Body:      &route.Body{Media: mediaNDJSON, Description: "one pin or unpin per line", Schema: api.BulkLine{}, Example: bulkExample},
			Responses: []any{api.Pin{}, api.UnpinPreview{}, bulkError{}}, Stream: true, Media: mediaNDJSON}),
		op("POST", "/add", s.add, route.Route{
			Scope: api.ScopeAdd, Reach: route.OneNamespace,
			Summary: "Adds files and pins them. Each file and directory is reported when it is complete, the root last.",
			Params:  append([]route.Param{partialParam}, addParams...), Sets: []route.Set{pinParams},
			Body: &route.Body{Media: "multipart/form-data", Description: "one part per file and directory, with its path as the file name",
				Example: "-F file=@hello.txt"},
			Responses: []any{api.AddedOutput{}, []api.AddedOutput{}}, Stream: true,
			Errors: withCodes(allocateErrors, api.CodeNoSpace, api.CodeTooLarge, api.CodeUnsupported)}),
		// Everything after /pins is a content path, such as /ipfs/CID/name.
		op("POST", byPath, s.pin, route.Route{
			Scope: api.ScopePin, Reach: route.OneNamespace,
			Summary: "Resolves a path and pins the resulting CID.",
			Params:  []route.Param{forcePinParam}, Sets: []route.Set{pinParams}, Responses: []any{api.Pin{}},
			Errors: withCodes(allocateErrors, api.CodeNotFound, api.CodeProtected)}),
		op("POST", "/pins/{cid}/recover", s.refreshed(s.recoverOne), route.Route{
			Scope: api.ScopePin, Reach: route.OneNamespace,
			Summary: "Retries a pin now.",
			Params:  []route.Param{localParam}, Responses: []any{api.GlobalPinInfo{}}}),
		op("POST", "/pins/{cid}/sync", s.refreshed(s.recoverOne), route.Route{
			Scope: api.ScopePin, Reach: route.OneNamespace,
			Summary: "Former IPFS Cluster name of `POST /pins/{cid}/recover`.",
			Params:  []route.Param{localParam}, Responses: []any{api.GlobalPinInfo{}}}),
	}
}

func (s *server) unpinOperations() []operation {
	return []operation{
		op("DELETE", byCid, s.unpin, route.Route{
			Scope: api.ScopeUnpin, Reach: route.OneNamespace,
			Summary: "Unpins a CID and returns the removed pin.",
			Params:  []route.Param{forceParam, confirmParam, dryRunParam}, Responses: []any{api.Pin{}, api.UnpinPreview{}},
			Errors: withCodes(targetErrors, api.CodeProtected, api.CodeUnconfirmed)}),
		op("DELETE", byPath, s.unpin, route.Route{
			Scope: api.ScopeUnpin, Reach: route.OneNamespace,
			Summary: "Resolves a path and unpins the resulting CID.",
			Params:  []route.Param{forceParam, confirmParam, dryRunParam}, Responses: []any{api.Pin{}, api.UnpinPreview{}},
			Errors: withCodes(targetErrors, api.CodeProtected, api.CodeUnconfirmed)}),
		op("POST", "/unpins/{token}", noParams(s.confirmUnpins), route.Route{
			Scope: api.ScopeUnpin, Reach: route.OneNamespace,
			Summary: "Confirms unpins that the unpin guard refused with this token. " +
				"All unpins of that user are then allowed for `unpins.window`, which helps clients that cannot send the token.",
			Responses: []any{api.UnpinsConfirmed{}}, Errors: targetErrors}),
	}
}

const bulkExample = `{"cid":"bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy","name":"docs"}`

func (s *server) listOperations() []operation {
	pinset := func(path, does string) operation {
		return s.withReadPoint(op("GET", path, s.listAllocations, route.Route{
			Scope: api.ScopeRead, Reach: route.AnyNamespace,
			Summary: does,
			Params:  []route.Param{{Name: "filter", Kind: route.Names, Description: "synonym of `type`"}, sizeParam},
			Sets:    []route.Set{filterParams, pageParams}, Responses: []any{api.Pin{}, api.SizedPin{}, countBody{}}, Stream: true,
			Example: "limit=100"}))
	}
	return []operation{
		pinset("/allocations", "Lists the pinset in CID byte order."),
		pinset("/pinlist", "Former IPFS Cluster name of `GET /allocations`."),
		s.withReadPoint(op("GET", "/allocations/{cid}", noParams(s.getAllocation), route.Route{
			Scope: api.ScopeRead, Reach: route.AnyNamespace,
			Summary:   "Returns the pinset entry of a CID.",
			Responses: []any{api.Pin{}}, Errors: []api.Code{api.CodeNotFound}})),
		s.withReadPoint(op("GET", "/pins", s.statusAll, route.Route{
			Scope: api.ScopeRead, Reach: route.AnyNamespace,
			Summary: "Lists the status of pins on their peers, in CID byte order.",
			Params: []route.Param{
				{Name: "filter", Kind: route.Names, Description: "only pins that have one of these statuses on some peer: " + api.StatusNames()},
				{Name: "cids", Kind: route.Cids, Description: "only these CIDs"},
				localParam, omitRemoteParam,
			},
			Sets: []route.Set{filterParams, pageParams}, Responses: []any{api.GlobalPinInfo{}, countBody{}}, Stream: true,
			Example: "filter=error"})),
		s.withReadPoint(op("GET", "/pins/{cid}", s.status, route.Route{
			Scope: api.ScopeRead, Reach: route.AnyNamespace,
			Summary: "Returns the status of a pin on its peers. A CID that is not in the pinset is `unpinned`.",
			Params:  []route.Param{localParam, omitRemoteParam}, Responses: []any{api.GlobalPinInfo{}}})),
		s.withReadPoint(op("GET", "/pins/{cid}/explain", s.explain, route.Route{
			Scope: api.ScopeRead, Reach: route.AnyNamespace,
			Summary:   "Explains a pin's placement and, for each peer, its current activity, last error and next retry.",
			Responses: []any{api.Explanation{}}})),
		s.withReadPoint(op("GET", "/changes", s.changes, route.Route{
			Scope: api.ScopeRead, Reach: route.AnyNamespace,
			Summary: "Lists the pins that changed after a log index, in their current state. See [the change feed](../guides/bulk.md).",
			Params: []route.Param{
				{Name: "since", Kind: route.Count, Description: "log index (required); 0 works until the feed is first trimmed"},
				{Name: "follow", Kind: route.Bool, Description: "keep the response open and stream new changes"},
			},
			Responses: []any{api.PinChange{}}, Stream: true, Errors: []api.Code{api.CodeGone}, Example: "since=0"})),
	}
}

// rejectTokenRequest answers POST /token with an error that asks for a password. Requests with a
// valid one never get here: the HTTP server's authentication serves them.
func (s *server) rejectTokenRequest(w http.ResponseWriter, r *http.Request) {
	s.fail(w, r, api.ErrWantsPassword)
}

// withReadPoint adds the parameters consistent and wait-index to an operation. The handler waits
// for the requested consistency, and reports the applied log index in a header.
func (s *server) withReadPoint(o operation) operation {
	o.Sets = slices.Concat(o.Sets, []route.Set{readParams})
	o.Errors = withCodes(o.Errors, api.CodeNoLeader)
	handle := o.serve
	o.serve = func(w http.ResponseWriter, r *http.Request, q *query) {
		var at api.ReadPoint
		if r.URL.RawQuery != "" {
			at.Consistent, at.Index = q.boolean("consistent", false), q.index("wait-index")
			if q.err != nil {
				s.fail(w, r, q.err)
				return
			}
		}
		if at == (api.ReadPoint{}) {
			s.refresh(w, r)
		}
		index, err := s.service.ReadAt(r.Context(), at)
		if err != nil {
			s.fail(w, r, err)
			return
		}
		w.Header().Set(headerIndex, strconv.FormatUint(index, 10))
		handle(w, r, q)
	}
	return o
}

// refreshed makes a handler that has no consistency parameters see the writes made through other peers.
func (s *server) refreshed(serve handler) handler {
	return func(w http.ResponseWriter, r *http.Request, q *query) {
		s.refresh(w, r)
		serve(w, r, q)
	}
}

// refresh waits for the writes that a client behind a load balancer has made through other peers (INV-MINE).
// Without a leader it warns instead.
func (s *server) refresh(w http.ResponseWriter, r *http.Request) {
	if s.config.Refresh != nil && !s.config.Refresh(r.Context()) {
		route.Warn(w.Header(), "this peer could not catch up with a leader, so the response may lack recent writes")
	}
}
