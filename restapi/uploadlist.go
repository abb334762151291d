package restapi

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/optional"
)

// UploadLister is optionally implemented by Config.Uploads. It enables GET /uploads, and the reserved
// bytes in usage reports.
type UploadLister interface {
	// ListUploads returns the unfinished resumable uploads of a namespace, or of api.AllNamespaces.
	ListUploads(ctx context.Context, namespace string) ([]api.Upload, error)
}

// listUploads returns the caller's uploads, and adds a warning to h if some may be missing.
func listUploads(ctx context.Context, lister UploadLister, h http.Header) ([]api.Upload, error) {
	surveyor, ok := lister.(optional.UploadSurveyor)
	if !ok {
		return lister.ListUploads(ctx, api.CallerOf(ctx).In())
	}
	uploads, silent, err := surveyor.SurveyUploads(ctx, api.CallerOf(ctx).In())
	if len(silent) > 0 {
		who := "peer " + slices.Min(silent).String()
		if len(silent) > 1 {
			who += fmt.Sprintf(" and %d more", len(silent)-1)
		}
		route.Warn(h, "the list may be incomplete: "+who+" did not respond; uploads there reserve no quota meanwhile; try again later")
	}
	return uploads, err
}

func (s *server) uploadListOperations() []entry {
	lister, ok := s.config.Uploads.(UploadLister)
	if !ok {
		return nil
	}
	return []entry{custom(s, ops.Uploads, func(w http.ResponseWriter, r *http.Request, _ operation.None) {
		stream(s.responder, w, r, operation.Items(listUploads(r.Context(), lister, w.Header())), encodeValue)
	})}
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
