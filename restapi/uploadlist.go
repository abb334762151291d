package restapi

import (
	"context"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/httpx/route"
)

// UploadLister is optionally implemented by Config.Uploads. It enables GET /uploads, and the reserved
// bytes in usage reports.
type UploadLister interface {
	// ListUploads returns the unfinished resumable uploads of a namespace, or of api.AllNamespaces.
	ListUploads(ctx context.Context, namespace string) ([]api.Upload, error)
}

func (s *server) uploadListOperations() []operation {
	lister, ok := s.config.Uploads.(UploadLister)
	if !ok {
		return nil
	}
	list := func(w http.ResponseWriter, r *http.Request, q *query) {
		if q.err != nil {
			s.fail(w, r, q.err)
			return
		}
		uploads, err := lister.ListUploads(r.Context(), api.CallerOf(r.Context()).In())
		if err != nil {
			s.fail(w, r, err)
			return
		}
		stream(s.responder, w, r, func(yield func(api.Upload, error) bool) {
			for _, upload := range uploads {
				if !yield(upload, nil) {
					return
				}
			}
		}, encodeValue)
	}
	return []operation{op("GET", "/uploads", list, route.Route{
		Scope: api.ScopeRead, Reach: route.AnyNamespace,
		Summary: "Lists the unfinished resumable uploads in order of expiry. Those on a peer that does not respond are omitted, " +
			"and reserve no quota.",
		Responses: []any{api.Upload{}}, Stream: true})}
}

// reservedBytes returns, by namespace, the quota that unfinished uploads reserve. It covers the
// namespaces that the caller may see.
func (s *server) reservedBytes(ctx context.Context) (map[string]uint64, error) {
	lister, ok := s.config.Uploads.(UploadLister)
	if !ok {
		return nil, nil
	}
	scope := api.AllNamespaces
	if caller := api.CallerOf(ctx); !caller.May(api.ScopeAdmin) {
		scope = caller.In()
	}
	uploads, err := lister.ListUploads(ctx, scope)
	reserved := map[string]uint64{}
	for _, upload := range uploads {
		reserved[upload.Namespace] += upload.Size
	}
	return reserved, err
}
