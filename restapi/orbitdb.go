package restapi

import (
	"context"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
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

func (s *server) orbitDBOperations() []entry {
	if s.config.OrbitDB == nil {
		return nil
	}
	return s.bound(
		ops.PinOrbitDB.Bind(s.config.OrbitDB.Pin),
		ops.OrbitDBs.Bind(operation.Unfiltered(s.config.OrbitDB.List)),
		ops.OrbitDB.Bind(s.config.OrbitDB.Get),
		ops.UnpinOrbitDB.Bind(operation.NoResponse(func(ctx context.Context, req api.UnpinRequest) error {
			return s.config.OrbitDB.Unpin(ctx, req.Cid, req.Force, req.Confirm)
		})),
	)
}
