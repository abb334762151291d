package daemon

import (
	"context"
	"errors"
	"iter"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/earlystatus"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
	"github.com/holdfast-ipfs/holdfast/rpc"
)

// watchedRemote ends the status calls that writes wait for as soon as their member is known to hang.
type watchedRemote struct {
	*rpc.Client
	health *sickness.Table
	early  *earlystatus.Asker
}

// openStatusRemote returns the cluster's client, and sets earlyStatus.
func (d *Daemon) openStatusRemote() watchedRemote {
	members := func() (ids []peer.ID) {
		for _, member := range d.log.Members() {
			ids = append(ids, member.ID)
		}
		return ids
	}
	answers := func(id peer.ID) bool {
		view, known := d.monitor.Lookup(id)
		return known && view.State != api.PeerDown && !d.unresponsive(id) && d.health.Peers.Err(id) == nil
	}
	d.earlyStatus = earlystatus.New(earlystatus.Deps{Self: d.ID(), Pinset: d.state, Remote: d.remote, Members: members, Answers: answers})
	return watchedRemote{d.remote, d.health.Peers, d.earlyStatus}
}

func (r watchedRemote) Status(ctx context.Context, to peer.ID, in api.Cid) (api.PinInfo, error) {
	ctx, stop := r.health.Watch(ctx, to)
	defer stop()
	info, err := r.early.Status(ctx, to, in)
	return info, watchError(ctx, err)
}

func (r watchedRemote) StatusAll(ctx context.Context, to peer.ID, in api.StatusQuery) iter.Seq2[api.PinInfo, error] {
	if len(in.Cids) == 0 { // a full listing is too costly to repeat
		return r.Client.StatusAll(ctx, to, in)
	}
	return func(yield func(api.PinInfo, error) bool) {
		ctx, stop := r.health.Watch(ctx, to)
		defer stop()
		r.early.StatusAll(ctx, to, in)(func(info api.PinInfo, err error) bool { return yield(info, watchError(ctx, err)) })
	}
}

// watchError replaces the error of a call that Watch has ended with the reason.
func watchError(ctx context.Context, err error) error {
	if err != nil && errors.Is(context.Cause(ctx), api.ErrUnavailable) {
		return context.Cause(ctx)
	}
	return err
}
