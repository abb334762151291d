package restapi

import (
	"context"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// Follows manages the followed names of the caller's namespace. Every method takes the caller from ctx
// (api.CallerOf). Names are in the form that api.ParseIPNSName returns.
type Follows interface {
	// AddFollow follows a name, or changes the settings of its follow; see api.FollowSpec.Amended.
	AddFollow(ctx context.Context, spec api.FollowSpec) (api.Follow, error)
	Follows(ctx context.Context) iter.Seq2[api.Follow, error]
	Follow(ctx context.Context, name string) (api.Follow, error)
	// CheckFollow resolves a name now. A failed lookup is a result, not an error.
	CheckFollow(ctx context.Context, name string) (api.Follow, error)
	RemoveFollow(ctx context.Context, name string, keepPins bool) error
}

func (s *server) followOperations() []entry {
	follows := s.config.Follows
	if follows == nil {
		return nil
	}
	return s.bound(
		ops.AddFollow.Bind(s.addFollow),
		ops.Follows.Bind(operation.Unfiltered(follows.Follows)),
		ops.Follow.Bind(follows.Follow),
		ops.CheckFollow.Bind(follows.CheckFollow),
		ops.RemoveFollow.Bind(operation.NoResponse(func(ctx context.Context, req ops.FollowRemoval) error {
			return follows.RemoveFollow(ctx, req.Name, req.KeepPins)
		})),
	)
}

func (s *server) addFollow(ctx context.Context, spec api.FollowSpec) (api.Follow, error) {
	if err := spec.Validate(); err != nil {
		return api.Follow{}, err
	}
	return s.config.Follows.AddFollow(ctx, spec)
}
