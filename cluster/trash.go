package cluster

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/deciding"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/held"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// trashOperations returns the handlers of the trash. The receiving peer selects the entries and sends them to the
// leader in batches, because all of them can take longer than a call to the leader may.
func (c *Cluster) trashOperations() []operation.Binding {
	changer := deciding.NewTrashChanger(c.leader.Decider)
	return []operation.Binding{
		ops.Trash.Bind(c.listTrash),
		ops.RestoreTrash.Bind(c.restoreTrash),
		ops.PurgeTrash.Bind(c.purgeTrash),
		ops.RestoreEntries.Bind(changer.Restore),
		ops.PurgeEntries.Bind(changer.Purge),
	}
}

func (c *Cluster) listTrash(ctx context.Context, q api.TrashQuery) iter.Seq2[api.TrashEntry, error] {
	return func(yield func(api.TrashEntry, error) bool) {
		left := q.Limit
		for entry, err := range c.trashEntries(ctx, q.TrashFilter) {
			if err != nil {
				yield(api.TrashEntry{}, err)
				return
			}
			if left--; !yield(trash.Describe(entry), nil) || left == 0 {
				return
			}
		}
	}
}

// trashEntries lists the entries of the caller's trash that filter selects, the last unpin first.
func (c *Cluster) trashEntries(ctx context.Context, filter api.TrashFilter) iter.Seq2[api.Claim, error] {
	times := api.PinFilter{Namespace: trash.Of(caller.Of(ctx).In()), CreatedBefore: filter.Before}
	if !filter.Since.IsZero() {
		times.CreatedAfter = filter.Since.Add(-time.Nanosecond)
	}
	if len(filter.IDs) == 0 {
		return c.deps.State.NewestClaims(ctx, times)
	}
	var found []api.Claim
	seen := map[api.ClaimID]bool{}
	for _, id := range filter.IDs {
		entries, err := c.deps.State.ClaimsOf(times.Namespace, id.Cid.Cid)
		if err != nil {
			return operation.Items(found, err)
		}
		for _, entry := range entries {
			inTime := !entry.Created.Before(filter.Since) && (filter.Before.IsZero() || entry.Created.Before(filter.Before))
			if inTime && (id.Key == "" || id == entry.ID) && !seen[entry.ID] {
				found, seen[entry.ID] = append(found, entry), true
			}
		}
	}
	slices.SortFunc(found, func(a, b api.Claim) int { return b.Created.Compare(a.Created) })
	return operation.Items(found, nil)
}

func (c *Cluster) restoreTrash(ctx context.Context, selection api.TrashSelection) (api.TrashResult, error) {
	namespace, _ := c.deps.State.Namespace(caller.Of(ctx).In())
	if err := namespace.CheckActive(); err != nil {
		return api.TrashResult{}, err
	}
	result, err := c.changeTrash(ctx, ops.RestoreEntries, selection.TrashFilter)
	if limited := namespace.Quota.MaxBytes > 0 || namespace.Quota.MaxPins > 0; err == nil && limited && result.Pins > 0 {
		_ = c.agreement.Barrier(ctx) // without it, only the warning may be missing
		namespace, _ = c.deps.State.Namespace(namespace.Name)
		result.Warning = c.overQuotaWarning(ctx, namespace)
	}
	return result, err
}

// overQuotaWarning is for a restore, which brings back retired versions even if the quota has no room for them.
func (c *Cluster) overQuotaWarning(ctx context.Context, n api.Namespace) string {
	lastPinFits, err := held.FitsPin(ctx, c.deps.State, n, max(n.Usage.Pins+n.Trash.Pins, 1)-1)
	if (n.Quota.MaxBytes == 0 || n.Usage.Bytes <= n.Quota.MaxBytes) && (lastPinFits || err != nil) {
		return ""
	}
	return "namespace " + n.Name + " is now over its quota, so new pins and further restores can be refused; " +
		"the next 'cluster-ctl sync --publish' retires the restored versions of a site again"
}

func (c *Cluster) purgeTrash(ctx context.Context, selection api.TrashSelection) (api.TrashResult, error) {
	return c.changeTrash(ctx, ops.PurgeEntries, selection.TrashFilter)
}

// emptyTrash purges all of a namespace's trash, for an administrator.
func (c *Cluster) emptyTrash(ctx context.Context, name string) error {
	if c.deps.State.Version() < api.TrashSince {
		return nil
	}
	by := api.CallerOf(ctx)
	by.Namespace = name
	_, err := c.changeTrash(api.WithCaller(ctx, by), ops.PurgeEntries, api.TrashFilter{})
	return err
}

// changeTrash has the leader run op on the entries that filter selects now. Retired versions go last, in batches of
// their own: they are restored even beyond max-pins, and would take the places that the other entries have kept.
func (c *Cluster) changeTrash(ctx context.Context, op operation.Op[[]ops.TrashRef, api.TrashResult], filter api.TrashFilter) (total api.TrashResult, _ error) {
	if err := op.Available(ctx, c.operations); err != nil {
		return total, err
	}
	if err := c.agreement.Barrier(ctx); err != nil {
		return total, err
	}
	var batch, retired []ops.TrashRef
	send := func(refs []ops.TrashRef) error {
		for chunk := range slices.Chunk(refs, api.MaxBulkChunk) {
			result, err := op.Call(ctx, c.operations, chunk)
			if total.Add(result); err != nil {
				return partly(total, err)
			}
		}
		return nil
	}
	matched := map[api.ClaimID]bool{}
	for entry, err := range c.trashEntries(ctx, filter) {
		if err != nil {
			return total, partly(total, err)
		}
		if len(filter.IDs) > 0 {
			matched[entry.ID], matched[api.ClaimID{Cid: entry.ID.Cid}] = true, true
		}
		ref := ops.TrashRef{ID: entry.ID, TrashedMicros: entry.Created.UnixMicro(), Bytes: entry.Bytes}
		if trash.IsRetired(entry) {
			retired = append(retired, ref)
		} else if batch = append(batch, ref); len(batch) == api.MaxBulkChunk {
			if err := send(batch); err != nil {
				return total, err
			}
			batch = nil
		}
	}
	for _, id := range filter.IDs {
		if !matched[id] {
			total.Add(api.TrashResult{Failed: 1, Failures: []api.TrashFailure{{Cid: id.Cid, Key: id.Key, Error: api.Errorf(api.CodeNotFound,
				"%s is not in the trash of namespace %s, or not for these times; see 'cluster-ctl trash ls'", id, caller.Of(ctx).In())}}})
		}
	}
	err := send(batch)
	if err == nil {
		err = send(retired)
	}
	return total, err
}

// partly marks an error that came after some entries were changed.
func partly(done api.TrashResult, err error) error {
	if err == nil || done.Pins == 0 {
		return err
	}
	return api.Errorf(api.CodeUnknownOutcome, "stopped after %d entries of the trash; repeat the request for the rest: %w", done.Pins, err)
}
