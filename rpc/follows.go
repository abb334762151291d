package rpc

import (
	"context"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Follows executes requests about followed names on the leader.
type Follows interface {
	Do(context.Context, api.FollowRequest) (api.FollowResult, error)
}

// Follow forwards a request about followed names to the leader. A peer of an earlier version returns
// CodeUnsupported.
func (c *Client) Follow(ctx context.Context, to peer.ID, in api.FollowRequest) (api.FollowResult, error) {
	return call[api.FollowRequest, api.FollowResult](ctx, c, to, serviceFollows, "Do", in)
}

const serviceFollows = "Follows"

type followsService struct{ handler Follows }

func (s *followsService) Do(ctx context.Context, in api.FollowRequest, out *Reply[api.FollowResult]) error {
	if s.handler == nil {
		return out.set(api.FollowResult{}, api.Errorf(api.CodeUnsupported, "the leader does not support follows"))
	}
	return out.set(s.handler.Do(ctx, in))
}
