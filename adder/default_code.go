package adder

import (
	"cmp"
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/shard/defaultcode"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// namespaceOf returns the caller's namespace, or the zero value if it is not known.
func (a *Adder) namespaceOf(ctx context.Context) (namespace api.Namespace) {
	if a.deps.Namespace != nil {
		namespace, _ = a.deps.Namespace(api.CallerOf(ctx).In())
	}
	return namespace
}

// withDefaultCode returns p with the erasure code of the caller's namespace, if the upload is known to be large and
// stripes can be written now. Otherwise it gets whole copies, which the leader may convert. A CAR always does,
// because it may have blocks that a sharded add refuses.
func (a *Adder) withDefaultCode(ctx context.Context, p plan) plan {
	if p.params.ExpectedSize == 0 || p.car || p.params.OnlyHash {
		return p
	}
	namespace, coded := a.namespaceOf(ctx), p
	coded.params.Erasure, coded.params.ShardSize, coded.byDefault = namespace.Erasure, 0, true
	if !defaultcode.Applies(namespace, p.params.PinOptions, p.params.ExpectedSize) || cmp.Or(checkShardedAdd(&coded.params), a.checkSharding()) != nil {
		return p
	}
	if whole, err := a.deps.Cluster.Allocate(ctx, p.options()); err != nil || len(whole.Peers) > namespace.Erasure.Copies() {
		return p // the cluster's default replication may be safer than the code
	}
	if _, err := ops.PlaceShard.Call(caller.Self(ctx), a.deps.Operations, ops.PlaceShardRequest{Options: coded.params.PinOptions}); err != nil {
		a.deps.Logger.Debug("cannot write an add in the erasure code of its namespace", "namespace", namespace.Name, "err", err)
		return p
	}
	return coded
}

// sizeOf returns the size of one of an add's roots, or 0 if it is not known. The default namespace is not metered,
// so its erasure code goes by the bytes that were written for a single root.
func (a *Adder) sizeOf(ctx context.Context, s *sink, root api.AddedOutput, roots int) uint64 {
	if s.meter == nil && roots == 1 && root.Missing == nil && a.namespaceOf(ctx).Erasure != "" {
		return s.written
	}
	return s.meter.size(root.Cid.Cid)
}
