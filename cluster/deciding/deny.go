package deciding

import (
	"context"
	"errors"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
)

// checkDenied refuses to pin a denied CID. A request with a revision only maintains an existing pin.
// Imports are not checked, so that they restore what was exported.
func (c *Decider) checkDenied(req *api.PinRequest) error {
	if req.Revision != 0 || !req.Cid.Defined() {
		return nil
	}
	denied, err := c.denies(req.Cid)
	if denied {
		return api.Errorf(api.CodeForbidden, "%s is on the cluster's denylist and cannot be pinned; ask an administrator if that is a mistake", req.Cid)
	}
	return err
}

func (c *Decider) denies(id api.Cid) (bool, error) {
	if !c.denied.HasRules() {
		return false, nil
	}
	return c.denied.Denies(id.Hash())
}

// takedownBatch is the number of claims that one command of TakeDown removes.
const takedownBatch = 500

// TakeDown removes the claims of all namespaces on a CID, also protected ones and those in a trash, and
// returns them. The claims that they were about to replace stay. It checks no rights; by is for the audit log.
func (c *Decider) TakeDown(ctx context.Context, id api.Cid, by api.Caller) (removed []api.Claim, _ error) {
	for tried := uint64(0); ; {
		set, err := claims.Read(c.deps.State, id)
		if err != nil || len(set.Claims) == 0 {
			return removed, err
		}
		if set.Pin.Revision == tried {
			return removed, api.Errorf(api.CodeConflict, "the claims on %s could not be removed; try again", id)
		}
		tried = set.Pin.Revision
		batch := set.Claims[:min(len(set.Claims), takedownBatch)]
		for _, claim := range batch {
			if err := c.releasePredecessors(ctx, claim); err != nil {
				return removed, err
			}
		}
		_, err = c.Decide(ctx, id, func(ctx context.Context) (agreement.Command, error) { return c.planTakedown(ctx, set, batch, by) })
		if err == nil {
			removed = append(removed, batch...)
		} else if !errors.Is(err, agreement.ErrNothingToDo) && !errors.Is(err, api.ErrNotFound) {
			return removed, err
		}
	}
}

// planTakedown returns the command that removes some claims of set, or ErrNothingToDo if set is out of date.
func (c *Decider) planTakedown(ctx context.Context, set claims.Set, batch []api.Claim, by api.Caller) (agreement.Command, error) {
	switch current, _, err := c.deps.State.Get(set.Cid.Cid); {
	case err != nil:
		return nil, err
	case current.Revision != set.Pin.Revision:
		return nil, agreement.ErrNothingToDo
	}
	cmd, err := c.planRemoval(ctx, removal{set: set, claims: batch, action: api.ActionTakedown, by: by, now: c.deps.Wall()})
	return c.encode(&set, &cmd), err
}
