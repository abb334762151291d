package deciding

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/observe/tracing/span"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/held"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/reduction"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Unpin removes the caller's claims (pin requests) on a CID, and the pin if no other claim remains.
func (c *Decider) Unpin(ctx context.Context, req api.UnpinRequest) (_ api.PinResult, err error) {
	ctx, decision := span.Start(ctx, "decide unpin")
	defer func() { decision.End(err) }()
	decision.SetCid(req.Cid)
	defer c.bulkThrottle.beginSingle()()
	counted, names := false, unpinNames{all: req.Force}
	defer func() {
		if counted {
			c.Unpins.release(req.By, 1)
		}
	}()
	result, err := c.Decide(ctx, req.Cid, func(ctx context.Context) (agreement.Command, error) {
		current, _, err := c.deps.State.Get(req.Cid.Cid)
		if err != nil {
			return nil, err
		}
		return c.planUnpin(ctx, req, &names, current, c.deps.Wall(), placer{holders: c.holderStatuses}, &counted)
	})
	if errors.Is(err, agreement.ErrNothingToDo) {
		result, err = c.unchanged(ctx, req)
	} else if err == nil {
		c.logNoRoom(ctx, errors.Join(c.afterReplacement(ctx, req), c.afterRetirement(ctx, req)))
	}
	if err == nil {
		result.Warning = c.unpinWarning(req, result.Pin)
	} else if req.Claim == nil && req.After == nil {
		err = c.explainNamed(req.By, req.Cid, err)
	}
	return result, err
}

// planUnpin returns the command that removes the caller's claims on a CID or, with req.After, marks them for removal
// once that replacement is pinned. There is one even if nothing is pinned, because the request may be a retry, whose
// result the log remembers. An unpin may be decided several times; counted records whether the guard has counted it.
func (c *Decider) planUnpin(ctx context.Context, req api.UnpinRequest, names *unpinNames, current api.Pin, now time.Time, by placer,
	counted *bool) (agreement.Command, error) {
	if err := checkMFSScope(req.By, current); err != nil {
		return nil, err
	}
	key := ""
	if req.Claim != nil {
		key = *req.Claim
	}
	namespace, err := c.namespaceOf(req.By)
	if err != nil {
		return nil, err
	}
	set, err := claims.Load(c.deps.State, req.Cid, current)
	if err != nil {
		return nil, err
	}
	own := set.Of(namespace.Name)
	selected := claims.Without(own, func(claim *api.Claim) bool {
		return req.Claim != nil && claim.ID.Key != key || req.After != nil && claim.ID == *req.After
	})
	if req.Claim == nil {
		if selected, err = names.choose(req, own, claims.Removable(c.deps.State, selected, req.Force)); err != nil {
			return nil, err
		}
	}
	if req.Withdraw && req.After != nil {
		return c.planWithdrawal(req, set, selected, now)
	}
	if req.Claim != nil && req.After == nil && req.Revision == 0 && len(selected) > 0 && selected[0].ID.IsRequest() && isReplaced(selected[0]) {
		// It keeps the old content until the new one is complete.
		return nil, api.Errorf(api.CodeNotFound, "pin request %s was replaced", selected[0].ID)
	}
	if len(selected) > 0 {
		protected := slices.ContainsFunc(selected, isProtected) || req.AnyProtects && slices.ContainsFunc(claims.WithoutNames(own), isProtected)
		last := len(claims.Lasting(selected)) == len(claims.Lasting(own))
		if err := c.admitUnpin(req, set.Pin.Revision, protected, last, now, counted); err != nil {
			return nil, err
		}
	}
	var cmd state.ClaimCommand
	switch _, exists := set.Find(namespace.Name, key); {
	case len(selected) == 0 && exists:
		return nil, api.Errorf(api.CodeInvalid, "pin request %s cannot replace itself", req.After)
	case len(selected) == 0:
		cmd = set.Change(nil, []api.Claim{{Namespace: namespace.Name, ID: api.ClaimID{Cid: req.Cid, Key: key}}}, c.members, now)
	case req.After != nil:
		return c.planReplace(req, set, selected, now)
	default:
		cmd, err = c.planRemoval(ctx, removal{set: set, claims: selected, action: actionUnpin, by: req.By, force: req.Force, byKey: req.Claim != nil,
			now: now, holders: by.holders})
	}
	cmd.Action, cmd.By, cmd.RequestID = actionUnpin, req.By, req.RequestID
	if cmd.Pin != nil {
		c.overReplicated.track(*cmd.Pin)
	}
	return c.encode(&set, &cmd), err
}

// admitUnpin checks an unpin against the pin's revision, its protection and the mass-unpin guard.
// last means that the CID leaves the namespace. An unpin that is part of replacing a pin bypasses the
// guard.
func (c *Decider) admitUnpin(req api.UnpinRequest, revision uint64, protected, last bool, now time.Time, counted *bool) (err error) {
	if req.Revision != 0 && req.Revision != revision {
		return changedError(req.Cid)
	}
	if err = reduction.AdmitRemoval(req.Cid, req.Force, protected); err == nil && last && req.Revision == 0 && req.After == nil && !*counted {
		*counted, err = c.Unpins.admit(req.By, req.Confirm, now)
	}
	return err
}

// RemoveClaim removes a claim for one of the leader's loops and records action in the audit log. It
// does nothing, and returns false, if the claim is gone or its owner has changed it since it was read.
// The claim of a plain pin is its state.PlainClaim.
func (c *Decider) RemoveClaim(ctx context.Context, claim api.Claim, action string) (removed bool, err error) {
	if action != claims.ActionReplaced && (claim.Pending || claim.ReplacedBy.Defined()) {
		if err := c.releasePredecessors(ctx, claim); err != nil {
			return false, err
		}
	}
	namespace, _ := c.deps.State.Namespace(claim.Namespace)
	retires := action == claims.ActionReplaced && held.Retires(namespace, claim)
	_, err = c.Decide(ctx, claim.ID.Cid, func(ctx context.Context) (agreement.Command, error) {
		set, err := claims.Read(c.deps.State, claim.ID.Cid)
		if err != nil {
			return nil, err
		}
		current, exists := set.Find(claim.Namespace, claim.ID.Key)
		if !exists || !current.LastRequested().Equal(claim.LastRequested()) || !sameClaim(current, claim) {
			return nil, agreement.ErrNothingToDo
		}
		cmd, err := c.planRemoval(ctx, removal{set: set, claims: []api.Claim{current}, action: action,
			by: api.Caller{Namespace: claim.Namespace}, now: c.deps.Wall(), holders: c.holderStatuses})
		if err == nil && action == claims.ActionReplaced && claim.Fallback {
			err = c.requireSuccessor(&cmd, claim)
		}
		c.overReplicated.trackCommand(cmd)
		return c.encode(&set, &cmd), err
	})
	if errors.Is(err, agreement.ErrNothingToDo) {
		return false, nil
	}
	if err == nil && retires {
		c.logNoRoom(ctx, c.allowance().Apply(ctx, claim.Namespace))
	}
	return err == nil, err
}
