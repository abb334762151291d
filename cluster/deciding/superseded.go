package deciding

import (
	"context"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

// afterReplacement frees the quota of the claims on a CID that were just marked as replaced.
func (c *Decider) afterReplacement(ctx context.Context, req api.UnpinRequest) error {
	namespace, _ := c.deps.State.Namespace(req.By.In())
	if req.After == nil || req.Withdraw || namespace.Name == api.DefaultNamespace {
		return nil
	}
	own, err := c.deps.State.ClaimsOf(namespace.Name, req.Cid.Cid)
	room, limited := namespace.BytesLeft()
	for _, claim := range own {
		switch {
		case err != nil:
		case isSupersededRequest(claim):
			err = c.dropUnfetched(ctx, claim, false)
		case claim.ReplacedBy.Defined() && limited && claim.Bytes > room:
			err = c.allowance().Apply(ctx, namespace.Name)
		}
	}
	return err
}

// afterRetirement keeps the retired versions within the allowance, if an unpin has added one.
func (c *Decider) afterRetirement(ctx context.Context, req api.UnpinRequest) error {
	if req.Claim == nil || c.retention(req.By.In()) == 0 {
		return nil
	}
	entries, err := c.deps.State.ClaimsOf(trash.Of(req.By.In()), req.Cid.Cid)
	if !slices.ContainsFunc(entries, trash.IsRetired) {
		return err
	}
	return c.allowance().Apply(ctx, req.By.In())
}
