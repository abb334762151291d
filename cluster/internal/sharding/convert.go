package sharding

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/promise"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/reduction"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/transition"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

// convert starts a conversion, and returns the pin as the caller's namespace sees it.
func (l *Leader) convert(ctx context.Context, req ops.ConvertRequest) (ops.ConvertResult, error) {
	by := caller.Of(ctx)
	missing := api.Errorf(api.CodeNotFound, "%s is not pinned in namespace %s; 'cluster-ctl pin add --shard' pins it in shards", req.Cid, by.In())
	err := l.update(ctx, req.Cid, func(pin api.Pin) (agreement.Command, error) {
		set, err := claims.Load(l.State, req.Cid, pin)
		switch {
		case err != nil:
			return nil, err
		case len(set.Of(by.In())) == 0 || pin.IsShard():
			return nil, missing
		}
		return l.planConversion(ctx, set, req)
	})
	if err != nil {
		return ops.ConvertResult{}, err
	}
	view, exists, err := l.State.View(by.In(), req.Cid.Cid)
	if err == nil && !exists {
		err = missing
	}
	view.Allocations = append([]peer.ID{}, view.Allocations...) // never null in JSON
	warning := SpreadWarning(l.State, l.Pins, l.Defaults.SpreadBy, view)
	if view.Mode.MaxDepth() < 0 && promise.FormOf(view.Sharding) != formOf(req) {
		warning = fmt.Sprintf("The request is recorded, but %s keeps another form while a different namespace or a repair needs that.", req.Cid)
	}
	return ops.ConvertResult{Pin: view, Warning: warning}, err
}

func formOf(req ops.ConvertRequest) api.Form {
	if req.To == ops.ToWhole {
		return api.FormWhole
	}
	return promise.Sharded(req.Erasure)
}

// planConversion returns the command that gives the caller's claims another form, and the pin too if the other
// claims allow it. It returns nil if nothing changes.
func (l *Leader) planConversion(ctx context.Context, set claims.Set, req ops.ConvertRequest) (agreement.Command, error) {
	by, form := caller.Of(ctx), formOf(req)
	if form != api.FormWhole {
		if err := cmp.Or(checkShards(by, set, req), l.checkAllowed(by, set, req.Erasure)); err != nil {
			return nil, err
		}
	}
	put, err := l.convertedClaims(by, set, form)
	if err == nil && promise.FormOf(set.Pin.Sharding) != form {
		err = l.checkCode(ctx, set.Pin, req.Erasure)
	}
	if err != nil {
		return nil, err
	}
	next := set.With(put...)
	if !set.Pin.Claimed {
		next.Pin.PinOptions, next.Pin.Inherited = next.Claims[0].Options, next.Claims[0].Inherited
	}
	present := promise.FormOf(set.Pin.Sharding)
	wanted := transition.Wanted{Form: form, ShardSize: req.ShardSize, MinShardSize: MinSize(by), Owner: Decides(by, next, form)}
	if form == api.FormWhole && !by.May(api.ScopeAdmin) && set.Shared(by.In()) { // the shards stay if they serve all claims
		wanted.Owner = false
	}
	cmd, waits, err := l.changeForm(ctx, next, wanted, transition.Convert)
	if waits && !set.RecordsForms { // otherwise the leader converts it afterwards
		err = api.Errorf(api.CodeConflict, "%s needs its new shards, because the old ones have too few copies; convert it when those are complete", req.Cid)
	}
	notNow := errors.Is(err, api.ErrConflict) && req.ShardSize == 0 || errors.Is(err, api.ErrNotEnoughPeers)
	if notNow && set.RecordsForms && set.Pin.Claimed && (set.Shared(by.In()) || cmp.Or(set.FormOf(by.In()), present) != present) {
		cmd, err = nil, nil // the cause may be another namespace's conversion or replication; the leader tries later
	}
	move, moves := cmd.(state.PinCommand)
	switch {
	case err != nil:
		return nil, err
	case !set.RecordsForms && !moves && present != form:
		return nil, api.Errorf(api.CodeForbidden, "only an administrator can change the form in which %s is stored", req.Cid)
	case !set.Pin.Claimed && !waits || len(put) == 0:
		return cmd, nil
	}
	change := set.Change(put, nil, nil, l.Wall()) // the members are needed only if the replication changes from every peer
	if change.NoQuota = true; moves {
		change.Pin.Allocations, change.Sharding = move.Pin.Allocations, move.Sharding
	}
	return change, nil
}

// convertedClaims returns the claims that a conversion changes. A caller that may not make them keep less keeps
// their copies. An administrator's choice of shards also replaces the forms of other namespaces that would prevent it.
func (l *Leader) convertedClaims(by api.Caller, set claims.Set, form api.Form) (put []api.Claim, _ error) {
	own, code := set.Recursive(by.In()), form.Code()
	if code != "" {
		if err := reduction.AdmitCode(by, false, own, code); err != nil && set.FormOf(by.In()) != form {
			return nil, err
		}
	}
	mayLower := reduction.Permitted(by, false, reduction.Protects(own))
	for _, claim := range set.Claims {
		had, isOwn := promise.Of(&claim), trash.Owner(claim.Namespace) == by.In()
		needed := had.Copies
		switch {
		case claim.Options.Mode.MaxDepth() >= 0 || claim.Form == form:
			continue
		case isOwn:
			needed = claim.Options.ReplicationFactorMin
		case !by.May(api.ScopeAdmin) || had.And(promise.Least(form)).Form == form:
			continue
		}
		if code != "" && needed > code.Copies() {
			return nil, api.Errorf(api.CodeConflict, "erasure code %s is as safe as %d replicas, but %s is pinned with %d; "+
				"lower its replication first, or use more parity shards", code, code.Copies(), set.Cid, needed)
		}
		if o := &claim.Options; isOwn && !mayLower && code == "" && had.Form.Code() != "" && o.ReplicationFactorMax > 0 {
			o.ReplicationFactorMax, claim.Inherited.Replication = max(o.ReplicationFactorMax, had.Copies), false
			namespace, _ := l.State.Namespace(by.In())
			claims.CapReplication(o, namespace.Quota)
		}
		claim.Form = form
		put = append(put, claim)
	}
	return put, nil
}

// checkShards refuses a conversion to shards that a pin cannot have.
func checkShards(by api.Caller, set claims.Set, req ops.ConvertRequest) error {
	pin, options := set.Pin, set.Pin.PinOptions
	if own := set.Recursive(by.In()); len(own) > 0 && set.RecordsForms && !by.May(api.ScopeAdmin) { // it changes no other claim
		options, _ = api.MergeClaims(own)
	}
	options.Shard, options.ShardSize, options.UserAllocations = true, req.ShardSize, nil // named holders then keep only the root
	if err := cmp.Or(options.Validate(), CheckSize(by, options)); err != nil {
		return err
	}
	if pin.IsFiles() {
		return api.Errorf(api.CodeInvalid, "%s is the MFS tree of a peer, whose versions share their blocks, so it cannot be sharded", pin.Cid)
	}
	return nil
}

// checkCode refuses the conversion of a pin to a code that it cannot have.
func (l *Leader) checkCode(ctx context.Context, pin api.Pin, code api.Erasure) error {
	if code == "" || pin.Sharding != nil && pin.Sharding.Erasure == code { // cancelling a conversion stores nothing
		return nil
	}
	return l.checkPeers(ctx, pin, code)
}
