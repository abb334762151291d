package deciding

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/held"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/state"
)

// removal is the decision to remove some claims on a CID. Except in a takedown, they are of one namespace.
type removal struct {
	set     claims.Set
	claims  []api.Claim
	by      api.Caller
	action  string // for the audit log
	byKey   bool   // an unpin has named the claim
	force   bool   // remove them even if the trash must keep them and cannot
	now     time.Time
	holders func(context.Context, api.Pin) api.GlobalPinInfo
}

// retention returns how long the trash of a namespace keeps a pin, or 0 if it is off.
func (c *Decider) retention(name string) time.Duration {
	namespace, _ := c.deps.State.Namespace(name)
	return trash.Retention(namespace)
}

// planRemoval returns the command that removes claims. An unpin and a replacement put those that can be restored
// into the trash (INV-TRASH); every other action is meant to free the space. The command has no request ID.
func (c *Decider) planRemoval(ctx context.Context, r removal) (_ state.ClaimCommand, err error) {
	var entries []api.Claim
	if r.action == actionUnpin || r.action == claims.ActionReplaced {
		entries, err = c.trashEntries(ctx, r)
	}
	cmd := r.set.Change(entries, slices.Concat(r.claims, r.set.Crowded(entries)), c.members, r.now)
	cmd.Action, cmd.By = r.action, r.by
	cmd.NoQuota = len(entries) > 0 // no quota refuses an unpin
	return cmd, err
}

// trashEntries returns the entries that a removal leaves in the trash.
func (c *Decider) trashEntries(ctx context.Context, r removal) (entries []api.Claim, _ error) {
	retention := c.retention(r.claims[0].Namespace)
	if retention == 0 {
		return nil, nil
	}
	if denied, err := c.denies(r.set.Cid); denied || err != nil {
		return nil, err
	}
	reports := sync.OnceValue(func() copies.Summary { return copies.Of(r.set.Pin, r.holders(ctx, r.set.Pin)) })
	replaced := r.action == claims.ActionReplaced
	for _, claim := range r.claims {
		if !claims.Restorable(claim, replaced) || replaced && r.set.KeptBySuccessor(claim, r.now.Add(retention)) {
			continue
		}
		claim, stored := c.measured(claims.WithSuccessor(claim, api.ClaimID{}), reports)
		if !stored {
			continue
		}
		entry := r.set.Merged(c.newEntry(r, claim, r.now.Add(retention)))
		if !entry.Pending || c.deps.State.Version() >= api.PendingTrashSince {
			entries = append(entries, entry)
		} else if !r.force {
			return nil, api.Errorf(api.CodeUnsupported, "%s may have been complete, but no holder reports its size, which the trash needs "+
				"before command version %d; try again, or remove it for good with 'cluster-ctl pin rm --force'", r.set.Cid, api.PendingTrashSince)
		}
	}
	return entries, nil
}

// newEntry returns the entry of the trash for a claim. A retired version is exempt from the start, so that it is never
// in the way of the next deploy. The caller then evicts what exceeds the allowance.
func (c *Decider) newEntry(r removal, claim api.Claim, until time.Time) api.Claim {
	namespace, _ := c.deps.State.Namespace(claim.Namespace)
	superseded := r.action == claims.ActionReplaced || r.byKey && claim.Options.Metadata[managed.SyncHeldBackKey] != ""
	if !superseded || !held.Retires(namespace, claim) {
		return trash.Hide(claim, c.creation.next(r.now), until, r.by.Principal())
	}
	if namespace.Quota.MaxBytes > 0 {
		claim.Exempt = claim.Bytes
	}
	return trash.Retire(claim, c.creation.next(r.now), until)
}

// measured returns claim with its size, and false if the cluster is known never to have had its content. The
// default namespace does not record that, and a holder that lost a copy can look like one that never had it.
// A tenant's claim of unknown size stays pending, so its limits hold and the meter charges it.
func (c *Decider) measured(claim api.Claim, reports func() copies.Summary) (_ api.Claim, stored bool) {
	isDefault := claim.Namespace == api.DefaultNamespace
	if !isDefault && !claim.Pending {
		return claim, true
	}
	size, known := reports().WithFinalSizes().SizeAt(claim.Options.Mode)
	reported := func(h copies.Holder) bool { return slices.Contains(h.CompletedFor, claim.Ref()) }
	needsRoom := claim.AwaitsQuota() && c.deps.State.Version() >= api.QuotasBindSince // only the meter checks that
	if isDefault || known && !needsRoom && (claims.Accepts(claim, size) || reports().Any(reported)) {
		return claims.Completed(claim, size), true
	}
	own, wasDirect := reports().For(claim.Options), claim.Bytes > 0
	return claim, wasDirect || own.Total() == 0 || own.Any(func(h copies.Holder) bool { return reported(h) || mayHaveCompleted(h, claim) })
}

// mayHaveCompleted reports whether a holder may have completed a pending claim before the meter saw that.
func mayHaveCompleted(h copies.Holder, claim api.Claim) bool {
	if h.MayBeComplete() { // unless only the higher limits of another namespace let it finish
		return !h.Shared || claims.Accepts(claim, h.Bytes)
	}
	switch h.Reason {
	case "":
		return h.State() == copies.Failed
	case api.ReasonNoProviders, api.ReasonTooLarge, api.ReasonUndecodable:
		return false
	}
	return true
}

// chargeAs gives a tenant's claim the size of the entry that it supersedes, so that the charge stays the same.
func chargeAs(claim, entry api.Claim) api.Claim {
	if claim.Namespace == api.DefaultNamespace {
		return claims.Completed(claim, 0)
	}
	claim.Pending, claim.Bytes, claim.Limit = !hasSize(entry), entry.Bytes, entry.Limit
	return claim
}

// hasSize reports whether an entry was measured. One from the default namespace has the size 0 if it was not.
func hasSize(entry api.Claim) bool { return !entry.Pending && entry.Bytes > 0 }

// chargeNew is charge for a claim that supersedes entry, which may be zero.
func chargeNew(ctx context.Context, by placer, set claims.Set, namespace api.Namespace, claim, entry api.Claim, added uint64) api.Claim {
	if hasSize(entry) {
		return chargeAs(claim, entry)
	}
	if claim = charge(ctx, by, set, namespace, claim, added); claim.Pending {
		claim.Bytes = max(claim.Bytes, entry.Bytes) // the holders keep the root of a claim that pays for it
	}
	return claim
}

// meteredEntry returns an imported entry, which may come from another namespace, as pending if it has yet to be charged.
func (c *Decider) meteredEntry(entry api.Claim) api.Claim {
	if entry.Namespace == trash.Of(api.DefaultNamespace) {
		return claims.Completed(entry, entry.Bytes)
	}
	if c.deps.State.Version() >= api.PendingTrashSince {
		entry.Pending = !hasSize(entry)
	}
	return entry
}
