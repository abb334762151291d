package mirror

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
)

// maxQuotaMargin is the most of a quota that a follow leaves free, for the growth of its own record.
const maxQuotaMargin = 4 << 10

// budget returns the follow's budget, limited to what the namespace's other pins leave of its quota. For an
// index that is already in use the limit only rises, so neither other pins nor a lower quota unpin entries.
func (r *run) budget(ctx context.Context) (api.Bytes, error) {
	configured := uint64(r.follow.Options.MaxSize)
	before, _ := r.Pinset.Namespace(r.follow.Namespace)
	quota := before.Quota.MaxBytes
	margin := min(maxQuotaMargin, quota/16)
	if quota == 0 || configured <= remainder(quota, before.Usage.Bytes+margin) {
		return api.Bytes(configured), nil
	}
	var own uint64
	for _, set := range []claimSet{r.indexes, r.entries} {
		bytes, err := set.charged(ctx)
		if err != nil {
			return 0, err
		}
		own += bytes
	}
	after, _ := r.Pinset.Namespace(r.follow.Namespace) // pins may have been charged meanwhile
	others := remainder(max(before.Usage.Bytes, after.Usage.Bytes), own)
	limit := remainder(quota, others+margin)
	for _, v := range []version{r.Next, r.Applied} {
		if v.Root == r.follow.Target && limit < configured && limit <= uint64(v.Budget)+margin {
			return min(v.Budget, api.Bytes(configured)), nil
		}
	}
	return api.Bytes(min(limit, configured)), nil
}

// roomForIndex returns the applied version with a lower budget, if the quota cannot hold the index of
// target until some entries are unpinned. Otherwise it returns the applied version.
func (r *run) roomForIndex(ctx context.Context, target version) (version, error) {
	namespace, _ := r.Pinset.Namespace(r.follow.Namespace)
	if namespace.Quota.MaxBytes == 0 || target.Root == r.Applied.Root {
		return r.Applied, nil
	}
	if _, pinned, err := r.indexes.get(target.Root.Cid); pinned || err != nil {
		return r.Applied, err
	}
	_, to, err := r.open(ctx, version{}, target)
	if err != nil {
		return r.Applied, err
	}
	size := to.Index.Totals().IndexBytes + indexClaimBytes
	if namespace.Usage.Bytes+size <= namespace.Quota.MaxBytes {
		return r.Applied, nil
	}
	return version{r.Applied.Root, min(r.Applied.Budget, api.Bytes(remainder(uint64(target.Budget), size)))}, nil
}

// awaitQuota reports whether the quota may still refuse the index of Next, whose holders would then drop it. If the
// index no longer fits, it gives up Next, of which nothing has been applied, so that roomForIndex can make room.
func (r *run) awaitQuota(ctx context.Context) (waits bool, _ error) {
	claim, _, err := r.indexes.get(r.Next.Root.Cid)
	if err != nil || !claim.AwaitsQuota() || r.Added || r.Next.Root == r.Applied.Root {
		return false, err
	}
	_, to, err := r.open(ctx, version{}, r.Next)
	if err != nil || claim.Limit >= to.Index.Totals().IndexBytes {
		return true, err
	}
	if err = r.indexes.remove(ctx, r.Next.Root.Cid); err == nil {
		r.Next = version{}
	}
	return true, err
}

// indexClaimBytes allows for the name and metadata of an index's pin, which count toward the quota.
const indexClaimBytes = 512

// remainder returns a - b, or 0 if b is larger.
func remainder(a, b uint64) uint64 { return a - min(a, b) }
