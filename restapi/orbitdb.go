package restapi

import (
	"context"
	"iter"
	"net/http"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// OrbitDB pins OrbitDB databases in the namespace of the caller in ctx (api.CallerOf).
type OrbitDB interface {
	// Pin verifies heads with their ancestors, and returns once the cluster stores them.
	Pin(ctx context.Context, request api.OrbitDBRequest) (api.OrbitDB, error)
	Get(ctx context.Context, manifest api.Cid) (api.OrbitDB, error)
	List(ctx context.Context) iter.Seq2[api.OrbitDB, error]
	// Unpin removes a database. force and confirm are as in api.UnpinRequest.
	Unpin(ctx context.Context, manifest api.Cid, force bool, confirm string) error
}

func (s *server) orbitDBOperations() []operation {
	if s.config.OrbitDB == nil {
		return nil
	}
	const database = "/orbitdb/{manifest}"
	return []operation{
		op("POST", database, s.pinOrbitDB, route.Route{
			Scope: api.ScopePin, Reach: route.OneNamespace,
			Summary: "Pins the OrbitDB database whose address is this path, or adds heads to it. It verifies the new entries, and " +
				"responds once they have their minimum number of replicas. Options that it omits stay as they are.",
			Params: slices.Concat([]route.Param{
				{Name: "head", Kind: route.Names, Description: "CIDs of the entries to keep with their ancestors; at most 200"},
				{Name: "access-head", Kind: route.Names, Description: "the same for the database of an access controller of the type `orbitdb`"},
			}, slices.DeleteFunc(optionParams(), func(p route.Param) bool { return !slices.Contains(orbitDBOptions, p.Name) })),
			Responses: []any{api.OrbitDB{}},
			Errors:    withCodes(allocateErrors, api.CodeNotFound, api.CodeUnsupported, api.CodeTooLarge, api.CodeRateLimited, api.CodeUnavailable),
			Example:   "head=zdpuAwr2JfE9TNMoXwupvsssCzemc3g8MTKRfVTG7ZS5gH6md"}),
		s.withReadPoint(op("GET", "/orbitdb", noParams(s.listOrbitDBs), route.Route{
			Scope: api.ScopeRead, Reach: route.OneNamespace,
			Summary:   "Lists the pinned OrbitDB databases.",
			Responses: []any{api.OrbitDB{}}, Stream: true})),
		s.withReadPoint(op("GET", database, noParams(s.getOrbitDB), route.Route{
			Scope: api.ScopeRead, Reach: route.OneNamespace,
			Summary:   "Returns a pinned OrbitDB database with its heads, from which a client can restore it.",
			Responses: []any{api.OrbitDB{}}, Errors: []api.Code{api.CodeNotFound, api.CodeUnavailable, api.CodeUnsupported}})),
		op("DELETE", database, s.unpinOrbitDB, route.Route{
			Scope: api.ScopeUnpin, Reach: route.OneNamespace,
			Summary: "Unpins an OrbitDB database.",
			Params:  []route.Param{forceParam, confirmParam},
			Errors:  withCodes(targetErrors, api.CodeProtected, api.CodeUnconfirmed)}),
	}
}

// orbitDBOptions names the pin options that a database takes.
var orbitDBOptions = []string{"replication", "replication-min", "replication-max", "origins", "priority", "protect", "require", "avoid", "spread-by"}

func (s *server) pinOrbitDB(w http.ResponseWriter, r *http.Request, q *query) {
	q.rejectUnread(r) // a head in a body or a repeated parameter would be lost unnoticed
	request := api.OrbitDBRequest{Manifest: manifestOf(r, q), Heads: q.cids("head"), AccessHeads: q.cids("access-head"), Options: q.pinOptions(s.now())}
	if q.err != nil {
		s.fail(w, r, q.err)
		return
	}
	db, err := s.config.OrbitDB.Pin(r.Context(), request)
	s.respond(w, r, db, err)
}

func (s *server) listOrbitDBs(w http.ResponseWriter, r *http.Request) {
	stream(s.responder, w, r, s.config.OrbitDB.List(r.Context()), encodeValue)
}

func (s *server) getOrbitDB(w http.ResponseWriter, r *http.Request) {
	manifest, err := api.ParseOrbitDBAddress(pathVar(r, "manifest"))
	if err != nil {
		s.fail(w, r, err)
		return
	}
	db, err := s.config.OrbitDB.Get(r.Context(), manifest)
	s.respond(w, r, db, err)
}

func (s *server) unpinOrbitDB(w http.ResponseWriter, r *http.Request, q *query) {
	manifest, force, confirm := manifestOf(r, q), q.boolean("force", false), q.text("confirm")
	if q.err == nil {
		q.err = s.config.OrbitDB.Unpin(r.Context(), manifest, force, confirm)
	}
	if q.err != nil {
		s.fail(w, r, q.err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// manifestOf returns the manifest's CID in the path, or records an error in q.
func manifestOf(r *http.Request, q *query) api.Cid {
	manifest, err := api.ParseOrbitDBAddress(pathVar(r, "manifest"))
	if q.err == nil {
		q.err = err
	}
	return manifest
}
