package deciding

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/state"
)

// actionKeep is the audit action of a withdrawn replacement.
const actionKeep = "replace_cancel"

// planReplace returns the command that marks selected, the caller's claims in set, as replaced by req.After. If
// that claim is being replaced itself, they wait for the last one of its chain. So a replaced claim gains no
// predecessor that the leader's loop has not listed, and no cycle arises.
func (c *Decider) planReplace(req api.UnpinRequest, set claims.Set, selected []api.Claim, now time.Time) (agreement.Command, error) {
	first := selected[0]
	first.ReplacedBy, first.Fallback = *req.After, req.Fallback
	chain, err := c.chainAfter(first)
	if err != nil {
		return nil, err
	}
	if len(chain) == 0 && selected[0].ReplacedBy != *req.After { // a retry, which finds its mark, passes
		return nil, api.Errorf(api.CodeConflict, "%s stays pinned because its replacement %s is not pinned, or to a lower depth", first.ID, req.After)
	}
	inChain := func(id api.ClaimID) bool {
		return slices.ContainsFunc(chain, func(next claims.Successor) bool { return next.ID == id })
	}
	if !set.Pin.Claimed && req.Claim == nil && req.Fallback && req.Revision != 0 { // the update of a plain pin
		selected[0].Options = showReplacedBy(selected[0].Options, req.After.Cid)
	}
	changed := false
	for i, claim := range selected {
		if inChain(claim.ID) {
			return nil, api.Errorf(api.CodeConflict, "%s stays pinned because it is replacing %s; pin that again first", claim.ID, req.After)
		}
		if len(chain) > 0 && (!inChain(claim.ReplacedBy) || claim.Fallback != req.Fallback) {
			claim.Fallback = req.Fallback
			selected[i], changed = claims.WithSuccessor(claim, chain[len(chain)-1].ID), true
		}
	}
	if !changed && req.Fallback && req.Revision != 0 { // reconcilers repeat their requests
		return nil, agreement.ErrNothingToDo
	}
	cmd := set.Change(selected, nil, c.members, now)
	cmd.Action, cmd.By, cmd.RequestID = actionReplace, req.By, req.RequestID
	if changed {
		c.expectSuccessor(&cmd, chain[len(chain)-1])
	}
	c.overReplicated.trackCommand(cmd)
	return cmd, nil
}

// showReplacedBy adds api.MetaReplacedBy, if there is room, for programs that read pins and not claims.
func showReplacedBy(options api.PinOptions, next api.Cid) api.PinOptions {
	shown := options
	shown.Metadata = map[string]string{api.MetaReplacedBy: next.String()}
	if maps.Copy(shown.Metadata, options.Metadata); shown.Validate() != nil {
		return options
	}
	return shown
}

// chainAfter returns the existing claims that replace claim and one another, in order.
func (c *Decider) chainAfter(claim api.Claim) (chain []claims.Successor, _ error) {
	for seen := map[api.ClaimID]bool{}; claim.ReplacedBy.Defined() && !seen[claim.ReplacedBy]; {
		next, exists, err := claims.SuccessorOf(c.deps.State, claim)
		if err != nil || !exists {
			return chain, err
		}
		chain, claim, seen[next.ID] = append(chain, next), next.Claim, true
	}
	return chain, nil
}

// expectSuccessor makes cmd fail with a conflict if the pin of next changes first. The CID lock covers only cmd's own pin.
func (c *Decider) expectSuccessor(cmd *state.ClaimCommand, next claims.Successor) {
	if c.deps.State.Version() >= api.FallbackSince {
		cmd.Successor, cmd.SuccessorRevision = next.ID.Cid.Cid, next.Revision
	}
}

// requireSuccessor makes cmd, the removal of a fallback, depend on its successor (INV-REPLACE).
func (c *Decider) requireSuccessor(cmd *state.ClaimCommand, claim api.Claim) error {
	next, exists, err := claims.SuccessorOf(c.deps.State, claim)
	if err == nil && !exists {
		return agreement.ErrNothingToDo
	}
	c.expectSuccessor(cmd, next)
	return err
}

// planWithdrawal returns the command that keeps those of selected that wait for req.After.
func (c *Decider) planWithdrawal(req api.UnpinRequest, set claims.Set, selected []api.Claim, now time.Time) (agreement.Command, error) {
	var put []api.Claim
	for _, claim := range selected {
		if claim.ReplacedBy == *req.After {
			put = append(put, claims.WithSuccessor(claim, api.ClaimID{}))
		}
	}
	if len(put) == 0 {
		return nil, api.Errorf(api.CodeNotFound, "%s is not being replaced by %s", req.Cid, req.After)
	}
	cmd := set.Change(put, nil, c.members, now)
	cmd.Action, cmd.By = actionKeep, req.By
	return cmd, nil
}

// unchanged answers a request that needs no write, once this peer has confirmed that it leads.
func (c *Decider) unchanged(ctx context.Context, req api.UnpinRequest) (result api.PinResult, err error) {
	if result.Index, err = c.deps.Log.ReadIndex(ctx); err == nil {
		result.Pin, _, err = c.deps.State.View(req.By.In(), req.Cid.Cid)
	}
	return result, err
}

// releasePredecessors keeps the claims that an incomplete claim was to replace, before the leader
// removes it. They then wait for its own replacement, or stay if it has none. Otherwise they would
// go too, and the namespace would have neither version.
func (c *Decider) releasePredecessors(ctx context.Context, claim api.Claim) error {
	var waiting []api.Claim
	for other, err := range c.deps.State.ReplacedClaims() {
		if err != nil {
			return err
		}
		if other.Namespace == claim.Namespace && other.ReplacedBy == claim.ID {
			waiting = append(waiting, other)
		}
	}
	for _, old := range waiting {
		_, err := c.Decide(ctx, old.ID.Cid, func(context.Context) (agreement.Command, error) {
			cmd, needed, err := claims.Redirect(c.deps.State, old, claim.ReplacedBy, c.members, c.deps.Wall())
			if err == nil && !needed {
				err = agreement.ErrNothingToDo
			}
			return cmd, err
		})
		if err != nil && !errors.Is(err, agreement.ErrNothingToDo) {
			return err
		}
	}
	return nil
}
