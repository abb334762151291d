package restapi

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// Names publishes IPNS names with the keys of the peer's IPFS node.
type Names interface {
	Name(ctx context.Context, key string) (api.Name, error)
	PublishName(ctx context.Context, key string, update api.NameUpdate) (api.Name, error)
}

func (s *server) nameOperations() []entry {
	if s.config.Names == nil {
		return nil
	}
	return s.bound(
		ops.Name.Bind(s.config.Names.Name),
		ops.PublishName.Bind(func(ctx context.Context, req ops.NameRequest) (api.Name, error) {
			return s.config.Names.PublishName(ctx, req.Key, req.Update)
		}),
	)
}
