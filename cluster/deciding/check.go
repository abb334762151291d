package deciding

import (
	"context"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
)

// CheckPlacement plans a pin of new, empty content for a caller, and stores nothing. It runs on the leader.
func (c *Decider) CheckPlacement(ctx context.Context, by api.Caller, options api.PinOptions) error {
	if err := c.deps.Agreement.Leads(); err != nil {
		return err
	}
	empty := api.NewCid(cid.NewCidV1(cid.Raw, []byte{multihash.IDENTITY, 0}))
	probe := func(ctx context.Context, req allocator.Request) (allocator.Decision, error) {
		req.Probe = true
		return c.place(ctx, req)
	}
	_, err := c.planClaim(ctx, api.PinRequest{Cid: empty, Options: options, By: by}, claims.Set{Cid: empty}, c.deps.Wall(),
		placer{probe, c.members, c.holderStatuses, c.unreadable}, false)
	return err
}
