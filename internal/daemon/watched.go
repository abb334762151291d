package daemon

import (
	"context"
	"errors"
	"iter"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
	"github.com/holdfast-ipfs/holdfast/rpc"
)

// watchedRemote ends the status calls that writes wait for as soon as their member is known to hang.
type watchedRemote struct {
	*rpc.Client
	health *sickness.Table
}

func (r watchedRemote) Status(ctx context.Context, to peer.ID, in api.Cid) (api.PinInfo, error) {
	ctx, stop := r.health.Watch(ctx, to)
	defer stop()
	info, err := r.Client.Status(ctx, to, in)
	return info, watchError(ctx, err)
}

func (r watchedRemote) StatusAll(ctx context.Context, to peer.ID, in api.StatusQuery) iter.Seq2[api.PinInfo, error] {
	if len(in.Cids) == 0 { // a full listing is too costly to repeat
		return r.Client.StatusAll(ctx, to, in)
	}
	return func(yield func(api.PinInfo, error) bool) {
		ctx, stop := r.health.Watch(ctx, to)
		defer stop()
		r.Client.StatusAll(ctx, to, in)(func(info api.PinInfo, err error) bool { return yield(info, watchError(ctx, err)) })
	}
}

// watchError replaces the error of a call that Watch has ended with the reason.
func watchError(ctx context.Context, err error) error {
	if err != nil && errors.Is(context.Cause(ctx), api.ErrUnavailable) {
		return context.Cause(ctx)
	}
	return err
}
