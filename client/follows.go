package client

import (
	"context"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// AddFollow makes the cluster pin each new target of an IPNS key or a DNSLink domain. If the name is
// already followed, spec changes the settings that it sets or resets. It succeeds even if the name does not resolve yet.
func (c *Client) AddFollow(ctx context.Context, spec api.FollowSpec) (api.Follow, error) {
	if err := spec.Validate(); err != nil {
		return api.Follow{}, err
	}
	return invoke(ctx, c.sender, ops.AddFollow, spec)
}

// Follows yields the follows of Config.Namespace, sorted by name.
func (c *Client) Follows(ctx context.Context) iter.Seq2[api.Follow, error] {
	return list(ctx, c.sender, ops.Follows, operation.None{})
}

// Follow returns the follow of a name.
func (c *Client) Follow(ctx context.Context, name string) (api.Follow, error) {
	return invoke(ctx, c.sender, ops.Follow, name)
}

// CheckFollow makes the cluster resolve a followed name now. If that fails, the result has the state
// failing and says why, and the error is nil. If it takes over 20 seconds, the state is resolving.
func (c *Client) CheckFollow(ctx context.Context, name string) (api.Follow, error) {
	return invoke(ctx, c.sender, ops.CheckFollow, name)
}

// RemoveFollow stops following a name. Unless keepPins is set, the cluster unpins its versions. If that
// takes over 20 seconds, it continues after the call has returned.
func (c *Client) RemoveFollow(ctx context.Context, name string, keepPins bool) error {
	return perform(ctx, c.sender, ops.RemoveFollow, ops.FollowRemoval{Name: name, KeepPins: keepPins})
}
