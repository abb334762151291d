package restapi

import (
	"context"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// Publications publishes pinsets. Every method acts in the namespace of the caller in ctx (api.CallerOf).
type Publications interface {
	// Publish starts to publish the namespace's pinset, or returns its existing publication.
	Publish(ctx context.Context) (api.Publication, error)
	Publications(ctx context.Context) iter.Seq2[api.Publication, error]
	Unpublish(ctx context.Context) error
}

func (s *server) publicationOperations() []entry {
	publications := s.config.Publications
	if publications == nil {
		return nil
	}
	return s.bound(
		ops.Publish.Bind(operation.NoRequest(publications.Publish)),
		ops.Publications.Bind(operation.Unfiltered(publications.Publications)),
		ops.Unpublish.Bind(operation.NoResponse(func(ctx context.Context, _ operation.None) error { return publications.Unpublish(ctx) })),
	)
}
