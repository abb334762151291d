package cluster

import (
	"context"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/denyrules"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// DenyOperations returns the handlers of deny rules and takedowns. It is for the packages of this module.
func (c *Cluster) DenyOperations() []operation.Binding {
	t := takedowns{c.leader, denyrules.NewStore(records.NewTable(c, c.deps.State))}
	return []operation.Binding{
		ops.Deny.Bind(func(ctx context.Context, req ops.DenyRequest) (api.DenyRule, error) {
			return t.rules.Add(ctx, req.Cid, req.Reason, c.deps.Wall())
		}),
		ops.DenyRules.Bind(func(ctx context.Context, _ operation.None) iter.Seq2[api.DenyRule, error] {
			return operation.Items(t.rules.List(ctx))
		}),
		ops.RemoveDenyRule.Bind(operation.NoResponse(t.rules.Remove)),
		ops.Claimants.Bind(t.list),
		ops.RemoveClaims.Bind(t.remove),
	}
}

type takedowns struct {
	leader Leader
	rules  denyrules.Store
}

// list works on any peer.
func (t takedowns) list(ctx context.Context, id api.Cid) (api.Claimants, error) {
	return t.collect(ctx, id, func(form api.Cid) ([]api.Claim, error) {
		set, err := claims.Read(t.leader.deps.State, form)
		return set.Claims, err
	})
}

// remove needs a rule, because follows and clients would otherwise pin the CID again.
func (t takedowns) remove(ctx context.Context, id api.Cid) (api.Claimants, error) {
	if _, err := t.leader.deps.Log.ReadIndex(ctx); err != nil { // a deposed leader may not know all rules and claims
		return api.Claimants{}, err
	}
	if rule, err := t.rules.Get(id); err != nil {
		return api.Claimants{}, err
	} else if rule == nil {
		return api.Claimants{}, api.Errorf(api.CodeInvalid, "%s is not denied, so it could be pinned again at once; first use 'cluster-ctl deny add'", id)
	}
	out, err := t.collect(ctx, id, func(form api.Cid) ([]api.Claim, error) { return t.leader.TakeDown(ctx, form, caller.Of(ctx)) })
	if err != nil && len(out.Claims) > 0 {
		err = agreement.Unknown(err)
	}
	return out, err
}

// collect describes the claims that find returns for each form of a CID.
func (t takedowns) collect(ctx context.Context, id api.Cid, find func(api.Cid) ([]api.Claim, error)) (out api.Claimants, err error) {
	out = api.Claimants{Cid: id, Claims: []api.Claimant{}}
	if out.Rule, err = t.rules.Get(id); err != nil {
		return out, err
	}
	forms, err := claims.Forms(ctx, t.leader.deps.State, id)
	for _, form := range forms {
		found, err := find(form)
		for _, stored := range found {
			out.Claims = append(out.Claims, denyrules.Claimant(stored))
		}
		if err != nil {
			return out, err
		}
	}
	if err == nil && len(out.Claims) == 0 {
		err = t.refuseShard(forms)
	}
	return out, err
}

// refuseShard fails if one of the CIDs is a shard, which has no claims but stays stored.
func (t takedowns) refuseShard(forms []api.Cid) error {
	for _, form := range forms {
		pin, _, err := t.leader.deps.State.Get(form.Cid)
		if err != nil {
			return err
		}
		if root := owner.Of(t.leader.deps.State, pin); root.Cid != pin.Cid {
			return api.Errorf(api.CodeInvalid, "%s is a shard of the pin %s, and is removed only with it; take down that pin", form, root.Cid)
		} else if layout.Of(pin).IsPart() {
			return api.Errorf(api.CodeInvalid, "%s is a shard of an add in progress, or of a layout that is about to be removed; try again later", form)
		}
	}
	return nil
}
