package restapi

import (
	"net/http"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// entry is a row of the route table, from which the router, docs/reference/rest.md and
// openapi.yaml are built.
type entry struct {
	route.Route
	serve handler
}

// op builds the entry of a route that ops does not declare. docs/internals/decisions/operations.md says which.
func op(method, path string, serve handler, r route.Route) entry {
	r.Method, r.Path = method, path
	return entry{r, serve}
}

// handler serves a request with its parsed query.
type handler func(http.ResponseWriter, *http.Request, *query)

// noParams adapts a handler that takes no query parameters.
func noParams(h http.HandlerFunc) handler {
	return func(w http.ResponseWriter, r *http.Request, _ *query) { h(w, r) }
}

func (s *server) operations() []entry {
	return slices.Concat(s.pinOperations(), s.unpinOperations(), s.listOperations(), s.peerOperations(), s.nodeOperations(),
		s.replicaOperations(), s.healthOperations(), s.monitorOperations(),
		s.orbitDBOperations(),
		s.eventOperations(),
		s.overviewOperations(), s.contentOperations(),
		s.publicationOperations(),
		s.nameOperations(),
		s.webhookOperations(),
		s.followOperations(),
		s.tenancyOperations(), s.uploadOperations(), s.endpoints(s.config.Operations))
}

func (s *server) healthOperations() []entry {
	out := []entry{
		op("GET", "/health", noParams(serveLiveness), route.Route{
			Scope:   route.Public,
			Summary: "Liveness probe: succeeds while the process is serving. Needs no credentials."}),
		op("GET", "/health/ready", noParams(readinessHandler(s.service)), route.Route{
			Scope: route.Public,
			Summary: "Readiness probe: 200 if the peer can accept writes, otherwise 503 with the reasons. " +
				"Callers without the `metrics` scope get only their names.",
			Responses: []any{api.Readiness{}}, Errors: []api.Code{api.CodeUnavailable}}),
		custom(s, ops.Alerts, s.alerts, []api.AlertRecord{}),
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

func (s *server) peerOperations() []entry {
	return slices.Concat(s.bound(ops.ID.Bind(s.id), ops.Version.Bind(s.version)), []entry{
		op("GET", "/capabilities", noParams(s.capabilities), route.Route{
			Scope: route.AnyCredential,
			Summary: "Lists this peer's routes and the query parameters that each supports. " +
				"Peers of release 0.6 and earlier only warn of unknown parameters, so check here before you rely on a new one.",
			Responses: []any{api.Capabilities{}}}),
		custom(s, ops.Peers, s.listPeers),
		op("POST", "/peers", noParams(s.addPeer), route.Route{
			Scope: api.ScopeAdmin, ReadsBody: true, // IPFS Cluster's client sends one, and needs the instructions
			Summary: "Always fails, with instructions for joining a peer with a token.", Errors: []api.Code{api.CodeUnsupported}}),
	}, s.bound(
		ops.RemovePeer.Bind(operation.NoResponse(s.service.RemovePeer)),
		ops.Promote.Bind(s.setRole(api.RoleVoter)),
		ops.Demote.Bind(s.setRole(api.RoleLearner)),
		ops.AutoRole.Bind(s.setRole(api.RoleAuto)),
		ops.TransferLeadership.Bind(operation.NoResponse(s.service.TransferLeadership)),
		ops.Drain.Bind(s.service.Drain),
	))
}

func (s *server) nodeOperations() []entry {
	return append([]entry{custom(s, ops.RepoGC, s.repoGC, api.RepoGCStep{})}, s.bound(
		ops.NodePins.Bind(operation.Unfiltered(s.service.NodePins)),
		ops.RemoveNodePin.Bind(operation.NoResponse(s.service.RemoveNodePin)),
		ops.HandOver.Bind(operation.NoRequest(s.service.HandOver)),
	)...)
}

// The two ways to name what is pinned or unpinned.
const (
	byCid  = "/pins/{cid}"
	byPath = "/pins/{space:ipfs|ipns|ipld}/{path:.+}"
)

var repinParams = append(ops.Reset.Docs(), route.Param{Name: "force", Kind: route.Bool,
	Description: "allow a smaller depth and, despite protection, fewer copies, an earlier expiry or `clear=protect`; " +
		"alone, remove the protection. It needs the `unpin` scope too"})

// formerly returns e under the path that it once had in IPFS Cluster.
func formerly(path string, e entry) entry {
	e.Path, e.Summary = path, "Former IPFS Cluster name of `"+e.Method+" "+e.Path+"`."
	return e
}

func (s *server) pinOperations() []entry {
	recoverAll, recoverOne := custom(s, ops.RecoverAll, s.recoverAll), custom(s, ops.Recover, s.recoverOne)
	return []entry{
		// Routes are matched in order, so the most frequent come first, except where a more specific route
		// must precede them.
		recoverAll,
		formerly("/pins/sync", recoverAll),
		op("POST", byCid, s.pin, route.Route{
			Scope: api.ScopePin, Reach: route.OneNamespace,
			Summary: "Pins a CID, or changes the options of its pin that the request names. Success means that a quorum has stored the pin; the blocks are fetched afterwards.",
			Params:  repinParams, Sets: ops.PinOptions.Sets, Responses: []any{api.Pin{}},
			Errors: route.WithCodes(route.AllocateErrors, api.CodeProtected), Example: "name=docs&replication-min=2&meta-project=a"}),
		op("POST", "/pins", s.bulk, route.Route{
			Scope: api.ScopePin, OrScope: api.ScopeUnpin, Reach: route.OneNamespace,
			Summary: "Pins or unpins one CID or path per line, and returns one pin or error per line, in order. " +
				"Each line needs the scope of its operation. See [bulk operations](bulk.md).",
			Params:    ops.BulkParams.Docs(),
			Body:      &route.Body{Media: mediaNDJSON, Description: "one pin or unpin per line", Schema: api.BulkLine{}, Example: bulkExample},
			Responses: []any{api.Pin{}, api.UnpinPreview{}, bulkError{}}, Stream: true, Media: mediaNDJSON}),
		op("POST", "/add", s.add, route.Route{
			Scope: api.ScopeAdd, Reach: route.OneNamespace,
			Summary: "Adds files and pins them. Each file and directory is reported when it is complete, the root last.",
			Params:  slices.Concat(ops.AddPartial.Docs(), ops.AddParams.Docs()), Sets: ops.PinOptions.Sets,
			Body: &route.Body{Media: "multipart/form-data", Description: "one part per file and directory, with its path as the file name",
				Example: "-F file=@hello.txt"},
			Responses: []any{api.AddedOutput{}, []api.AddedOutput{}}, Stream: true,
			Errors: route.WithCodes(route.AllocateErrors, api.CodeNoSpace, api.CodeTooLarge, api.CodeUnsupported)}),
		// Everything after /pins is a content path, such as /ipfs/CID/name.
		op("POST", byPath, s.pin, route.Route{
			Scope: api.ScopePin, Reach: route.OneNamespace,
			Summary: "Resolves a path and pins the resulting CID.",
			Params:  repinParams, Sets: ops.PinOptions.Sets, Responses: []any{api.Pin{}},
			Errors: route.WithCodes(route.AllocateErrors, api.CodeNotFound, api.CodeProtected)}),
		recoverOne,
		formerly("/pins/{cid}/sync", recoverOne),
	}
}

func (s *server) unpinOperations() []entry {
	params := slices.Concat(ops.UnpinOverrides.Docs(), ops.UnpinName.Docs(), ops.DryRun.Docs())
	return append([]entry{
		op("DELETE", byCid, s.unpin, route.Route{
			Scope: api.ScopeUnpin, Reach: route.OneNamespace,
			Summary: "Unpins a CID and returns the removed pin.",
			Params:  params, Responses: []any{api.Pin{}, api.UnpinPreview{}},
			Errors: route.WithCodes(route.TargetErrors, api.CodeProtected, api.CodeUnconfirmed)}),
		op("DELETE", byPath, s.unpin, route.Route{
			Scope: api.ScopeUnpin, Reach: route.OneNamespace,
			Summary: "Resolves a path and unpins the resulting CID.",
			Params:  params, Responses: []any{api.Pin{}, api.UnpinPreview{}},
			Errors: route.WithCodes(route.TargetErrors, api.CodeProtected, api.CodeUnconfirmed)}),
	}, s.bound(ops.ConfirmUnpins.Bind(s.service.ConfirmUnpins))...)
}

const bulkExample = `{"cid":"bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy","name":"docs"}`

func (s *server) listOperations() []entry {
	pinset := custom(s, ops.Allocations, s.listAllocations, api.SizedPin{}, countBody{})
	return []entry{
		pinset,
		formerly("/pinlist", pinset),
		custom(s, ops.Allocation, s.getAllocation),
		custom(s, ops.Statuses, s.statusAll, countBody{}),
		s.askingEarly(custom(s, ops.Status, s.status)),
		custom(s, ops.Explain, s.explain),
		custom(s, ops.Changes, s.changes),
	}
}

// rejectTokenRequest answers POST /token with an error that asks for a password. Requests with a
// valid one never get here: the HTTP server's authentication serves them.
func (s *server) rejectTokenRequest(w http.ResponseWriter, r *http.Request) {
	s.fail(w, r, api.ErrWantsPassword)
}
