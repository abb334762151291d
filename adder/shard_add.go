package adder

import (
	"cmp"
	"context"
	"crypto/rand"
	"mime/multipart"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

const (
	leaseRenewal = 30 * time.Second
	// leaseEndTimeout limits the wait of a finished add for the leader. A lease that stays expires.
	leaseEndTimeout = 5 * time.Second
)

// checkShardedAdd refuses the parameters with which shards would not belong to exactly one complete pin.
func checkShardedAdd(params *api.AddParams) error {
	switch {
	case !params.InShards() || params.OnlyHash:
		return nil
	case params.NoPin:
		return api.Errorf(api.CodeInvalid, "shards exist only as parts of a pin; omit no-pin, or shard and erasure")
	case params.Local:
		return api.Errorf(api.CodeInvalid, "shards are written to many peers; omit local, or shard and erasure")
	case params.Partial, params.ManyRoots:
		return api.Errorf(api.CodeInvalid, "a sharded add takes one complete CAR with one root; "+
			"add the parts with no-pin, and then use 'cluster-ctl pin add --shard'")
	}
	return nil
}

func errSeveralRoots() error {
	return api.Errorf(api.CodeInvalid, "a sharded add takes one file or directory; nothing was pinned: add each separately, or use wrap-with-directory")
}

// retryAdvice says how to give a pin the copies that an add has waited for in vain.
func retryAdvice(pin api.Pin) string {
	if pin.RootOnly() && pin.Sharding.Erasure != "" {
		return "add the content again with --erasure " + string(pin.Sharding.Erasure) + ", or without a code if that needs too many peers"
	}
	if pin.RootOnly() {
		return "add the content again with --shard and at least the replication that it had"
	}
	return "add the content again"
}

func (a *Adder) checkSharding() error {
	if a.cluster.acks == nil || a.deps.Operations == nil {
		return api.Errorf(api.CodeUnsupported, "sharded adds are not supported")
	}
	return nil
}

// storeSharded is store for an add whose blocks go into shards. The root is pinned last, so a failed add leaves
// only shards, which the leader removes when their lease ends.
func (a *Adder) storeSharded(ctx context.Context, upload *multipart.Reader, s *sink, out *outputs) error {
	if err := a.checkSharding(); err != nil {
		return err
	}
	placement, err := a.deps.Cluster.Allocate(ctx, s.plan.options()) // checks the options for the caller, and applies the defaults
	if err != nil {
		return err
	}
	options := s.placementOptions()
	options.ReplicationFactorMin = max(options.ReplicationFactorMin, placement.Min, 1)
	options.ReplicationFactorMax = max(options.ReplicationFactorMax, options.ReplicationFactorMin, len(placement.Peers))
	options.ShardSize, options.Erasure = s.plan.params.ShardLimit(), s.plan.params.Erasure
	s.placed, s.shards = true, a.newShardWriter(rand.Text(), options, s.memory)
	defer s.shards.close()
	release, err := a.leaseShards(ctx, s.shards.layout)
	if err != nil {
		return err
	}
	defer release()
	if err := a.importUpload(ctx, upload, s.plan, s, out); err != nil {
		return uploadError(ctx, err)
	}
	if err := s.meter.measure(ctx, out.roots); err != nil {
		return err
	}
	if err := s.shards.seal(ctx); err != nil {
		return uploadError(ctx, err)
	}
	if err := a.commit(ctx, s, nil, out.roots); err != nil {
		return err
	}
	if w := s.shards; options.Erasure == "" && w.pinned > 1 && len(w.placed) <= options.ReplicationFactorMax {
		out.roots[0].Warning = cmp.Or(out.roots[0].Warning, "every holder has all shards, because there are no more suitable peers than replicas")
	}
	return nil
}

// sharding describes the shards of a finished add, or returns nil if it has none.
func (s *sink) sharding(root cid.Cid) *api.Sharding {
	if s.shards == nil {
		return nil
	}
	return &api.Sharding{Layout: s.shards.layout, ShardSize: s.shards.options.ShardSize, Shards: s.shards.pinned,
		Erasure: s.shards.options.Erasure, Blocks: s.blocks, Bytes: cmp.Or(s.meter.size(root), s.written)}
}

// leaseShards keeps the leader from removing the shards of a layout until release is called.
func (a *Adder) leaseShards(ctx context.Context, layout string) (release func(), _ error) {
	send := func(ctx context.Context, request ops.LeaseRequest) error {
		request.Layout = layout
		_, err := ops.LeaseShards.Call(caller.Self(ctx), a.deps.Operations, request)
		return err
	}
	if err := send(ctx, ops.LeaseRequest{Begin: true}); err != nil {
		return nil, notPinned(err)
	}
	renewing, stop := context.WithCancel(ctx)
	var renewer sync.WaitGroup
	renewer.Go(func() {
		for backoff.Sleep(renewing, leaseRenewal) {
			_ = send(renewing, ops.LeaseRequest{}) // if the lease has expired, the next pin fails
		}
	})
	return func() {
		stop()
		renewer.Wait()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaseEndTimeout)
		defer cancel()
		if err := send(ctx, ops.LeaseRequest{End: true}); err != nil {
			a.deps.Logger.Debug("cannot end the lease of an add's shards", "layout", layout, "err", err)
		}
	}, nil
}
