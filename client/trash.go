package client

import (
	"context"
	"iter"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// trashIDsPerRequest keeps a URL below the 8 KiB that proxies commonly accept.
const trashIDsPerRequest = 80

// Trash lists the trash of Config.Namespace, the last unpin first.
func (c *Client) Trash(ctx context.Context, q api.TrashQuery) iter.Seq2[api.TrashEntry, error] {
	if len(q.IDs) <= trashIDsPerRequest {
		return list(ctx, c.sender, ops.Trash, q)
	}
	return func(yield func(api.TrashEntry, error) bool) {
		entries, err := c.trashOfMany(ctx, q)
		operation.Items(entries, err)(yield)
	}
}

// trashOfMany merges the listings for more IDs than fit in a request.
func (c *Client) trashOfMany(ctx context.Context, q api.TrashQuery) (all []api.TrashEntry, _ error) {
	for ids := range slices.Chunk(distinctTrashIDs(q.IDs), trashIDsPerRequest) {
		q.IDs = ids
		for entry, err := range list(ctx, c.sender, ops.Trash, q) {
			if err != nil {
				return nil, err
			}
			all = append(all, entry)
		}
	}
	slices.SortFunc(all, func(a, b api.TrashEntry) int { return b.Trashed.Compare(a.Trashed) })
	if q.Limit > 0 {
		all = all[:min(len(all), q.Limit)]
	}
	return all, nil
}

// RestoreTrash pins entries of the trash again, as they were. Entries that are refused stay there, and are
// reported in the result and not as an error. After an error, repeat the call for the rest.
func (c *Client) RestoreTrash(ctx context.Context, selection api.TrashSelection) (api.TrashResult, error) {
	return c.changeTrash(ctx, ops.RestoreTrash, selection)
}

// PurgeTrash removes entries of the trash for good. It needs the scope purge, and reports like RestoreTrash.
func (c *Client) PurgeTrash(ctx context.Context, selection api.TrashSelection) (api.TrashResult, error) {
	return c.changeTrash(ctx, ops.PurgeTrash, selection)
}

func (c *Client) changeTrash(ctx context.Context, op operation.Op[api.TrashSelection, api.TrashResult],
	selection api.TrashSelection) (total api.TrashResult, _ error) {
	if len(selection.IDs) == 0 {
		return invoke(ctx, c.sender, op, selection)
	}
	for ids := range slices.Chunk(distinctTrashIDs(selection.IDs), trashIDsPerRequest) {
		selection.IDs = ids
		result, err := invoke(ctx, c.sender, op, selection)
		if total.Add(result); err != nil {
			return total, err
		}
	}
	return total, nil
}

// distinctTrashIDs omits the IDs that select nothing more than the others.
func distinctTrashIDs(ids []api.ClaimID) []api.ClaimID {
	given, taken := map[api.ClaimID]bool{}, map[api.ClaimID]bool{}
	for _, id := range ids {
		given[id] = true
	}
	return slices.DeleteFunc(slices.Clone(ids), func(id api.ClaimID) bool {
		repeated := taken[id]
		taken[id] = true
		return repeated || id.Key != "" && given[api.ClaimID{Cid: id.Cid}]
	})
}
