package restapi

import (
	"context"
	"iter"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// Publications publishes pinsets. Every method acts in the namespace of the caller in ctx (api.CallerOf).
type Publications interface {
	// Publish starts to publish the namespace's pinset, or returns its existing publication.
	Publish(ctx context.Context) (api.Publication, error)
	Publications(ctx context.Context) iter.Seq2[api.Publication, error]
	Unpublish(ctx context.Context) error
}

func (s *server) publicationOperations() []operation {
	publications := s.config.Publications
	if publications == nil {
		return nil
	}
	changeErrors := withCodes(tenancyWriteErrors, api.CodeNotFound, api.CodeUnsupported)
	return []operation{
		op("POST", "/publications", noParams(func(w http.ResponseWriter, r *http.Request) {
			publication, err := publications.Publish(r.Context())
			s.respond(w, r, publication, err)
		}), route.Route{
			Scope: api.ScopeAdmin, Reach: route.OneNamespace, Audited: true,
			Summary: "Publishes the namespace's pinset under an IPNS name and keeps it current. The CIDs, names, sizes and modes " +
				"of its pins become public; their metadata does not. If it is published already, nothing changes.",
			Responses: []any{api.Publication{}}, Errors: withCodes(changeErrors, api.CodeOverQuota)}),
		s.withReadPoint(op("GET", "/publications", noParams(func(w http.ResponseWriter, r *http.Request) {
			stream(s.responder, w, r, publications.Publications(r.Context()), encodeValue)
		}), route.Route{
			Scope: api.ScopeRead, Reach: route.AnyNamespace,
			Summary:   "Lists the published pinsets, of which a namespace has at most one.",
			Responses: []any{api.Publication{}}, Stream: true})),
		op("DELETE", "/publications", noParams(s.unpublish), route.Route{
			Scope: api.ScopeAdmin, Reach: route.OneNamespace, Audited: true,
			Summary: "Stops publishing the namespace's pinset. Followers keep the last version.",
			Errors:  changeErrors}),
	}
}

func (s *server) unpublish(w http.ResponseWriter, r *http.Request) {
	if err := s.config.Publications.Unpublish(r.Context()); err != nil {
		s.fail(w, r, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}
