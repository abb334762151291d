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
	return c.changeTrash(ctx, ops.RestoreEntries, selection.TrashFilter)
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

// changeTrash has the leader run op on the entries that filter selects now.
func (c *Cluster) changeTrash(ctx context.Context, op operation.Op[[]ops.TrashRef, api.TrashResult], filter api.TrashFilter) (total api.TrashResult, _ error) {
	if err := op.Available(ctx, c.operations); err != nil {
		return total, err
	}
	if err := c.agreement.Barrier(ctx); err != nil {
		return total, err
	}
	var batch []ops.TrashRef
	send := func() error {
		result, err := op.Call(ctx, c.operations, batch)
		total.Add(result)
		batch = nil
		return partly(total, err)
	}
	matched := map[api.ClaimID]bool{}
	for entry, err := range c.trashEntries(ctx, filter) {
		if err != nil {
			return total, partly(total, err)
		}
		if len(filter.IDs) > 0 {
			matched[entry.ID], matched[api.ClaimID{Cid: entry.ID.Cid}] = true, true
		}
		batch = append(batch, ops.TrashRef{ID: entry.ID, TrashedMicros: entry.Created.UnixMicro(), Bytes: entry.Bytes})
		if len(batch) == api.MaxBulkChunk {
			if err := send(); err != nil {
				return total, err
			}
		}
	}
	for _, id := range filter.IDs {
		if !matched[id] {
			total.Add(api.TrashResult{Failed: 1, Failures: []api.TrashFailure{{Cid: id.Cid, Key: id.Key, Error: api.Errorf(api.CodeNotFound,
				"%s is not in the trash of namespace %s, or not for these times; see 'cluster-ctl trash ls'", id, caller.Of(ctx).In())}}})
		}
	}
	if len(batch) == 0 {
		return total, nil
	}
	err := send()
	return total, err
}

// partly marks an error that came after some entries were changed.
func partly(done api.TrashResult, err error) error {
	if err == nil || done.Pins == 0 {
		return err
	}
	return api.Errorf(api.CodeUnknownOutcome, "stopped after %d entries of the trash; repeat the request for the rest: %w", done.Pins, err)
}
