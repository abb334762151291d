package deciding

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/state"
)

// removal is the decision to remove some claims of one namespace on a CID.
type removal struct {
	set      claims.Set
	claims   []api.Claim
	by       api.Caller
	replaced bool // newer versions take their place
	now      time.Time
	holders  func(context.Context, api.Pin) api.GlobalPinInfo
}

// retention returns how long the trash of a namespace keeps a pin, or 0 if it is off.
func (c *Decider) retention(name string) time.Duration {
	namespace, _ := c.deps.State.Namespace(name)
	return time.Duration(min(namespace.Trash.RetentionSeconds, api.MaxTrashSeconds)) * time.Second
}

// planRemoval returns the command that removes claims and puts those that can be restored into the trash
// (INV-TRASH). It has no action and no request ID.
func (c *Decider) planRemoval(ctx context.Context, r removal) (state.ClaimCommand, error) {
	entries, err := c.trashEntries(ctx, r)
	cmd := r.set.Change(entries, slices.Concat(r.claims, r.set.Crowded(entries)), c.members, r.now)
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
	for _, claim := range r.claims {
		if !claims.Restorable(claim, r.replaced) {
			continue
		}
		until := r.now.Add(retention)
		if old, exists := r.set.Find(trash.Of(claim.Namespace), claim.ID.Key); exists && !trash.Keeps(trash.Hide(claim, r.now, until, ""), old) {
			continue
		}
		if claim, stored := measured(claims.WithSuccessor(claim, api.ClaimID{}), reports); stored {
			entries = append(entries, trash.Hide(claim, c.creation.next(r.now), until, r.by.Principal()))
		} else if reports().Total() > 0 && reports().Count(isUnreachable) == reports().Total() {
			return nil, api.Errorf(api.CodeUnavailable, "no holder of %s answers, so it is unknown whether the trash must keep it; try again", r.set.Cid)
		}
	}
	return entries, nil
}

func isUnreachable(h copies.Holder) bool { return h.State() == copies.Unreachable }

// measured returns claim with its size, and false if the cluster never had its content. The default namespace
// does not record that, so there any doubt keeps the pin. A tenant's claim must have a size to charge.
func measured(claim api.Claim, reports func() copies.Summary) (_ api.Claim, stored bool) {
	isDefault := claim.Namespace == api.DefaultNamespace
	if !isDefault && !claim.Pending {
		return claim, true
	}
	size, known := reports().WithFinalSizes().SizeAt(claim.Options.Mode)
	if !isDefault { // it may be complete only because another namespace has higher limits
		return claims.Completed(claim, size), known && claims.Accepts(claim, size)
	}
	own := reports().For(claim.Options)
	return claims.Completed(claim, size), known || own.Total() == 0 || own.Any(mayHaveBeenComplete)
}

// mayHaveBeenComplete is false for a holder whose fetch has failed for lack of content, or for good.
func mayHaveBeenComplete(h copies.Holder) bool {
	switch {
	case h.State() == copies.Remote:
		return false
	case h.MayBeComplete():
		return true
	}
	return !slices.Contains([]api.PinReason{api.ReasonNoProviders, api.ReasonNoProgress, api.ReasonTooLarge, api.ReasonUndecodable}, h.Reason)
}

// leaveTrash adds to cmd, which stores a claim, the removal of the entry that the claim supersedes.
func leaveTrash(cmd *state.ClaimCommand, entry api.Claim) {
	cmd.Delete = append(cmd.Delete, state.ClaimRef{Namespace: entry.Namespace, Key: entry.ID.Key})
}

// chargeAs gives a tenant's claim the size of the entry that it supersedes, so that the charge stays the same.
func chargeAs(claim, entry api.Claim) api.Claim {
	if claim.Namespace == api.DefaultNamespace {
		return claims.Completed(claim, 0)
	}
	return claims.Completed(claim, entry.Bytes)
}
