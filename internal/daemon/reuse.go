package daemon

import (
	"context"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/blocktransfer"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
	"github.com/holdfast-ipfs/holdfast/internal/replica/confirm"
)

// reuseServer tells adds which blocks this peer has.
func (d *Daemon) reuseServer() reuse.Server {
	source := reuse.NewSource(d.remote.Blocks)
	return reuse.Server{Node: d.node, Source: source, Hashed: d.hasher.Confirm, Repair: d.repairCopy, Pinned: func(c cid.Cid) bool {
		for info, err := range d.tracker.StatusAll(api.StatusQuery{Cids: []api.Cid{api.NewCid(c)}}) {
			return err == nil && info.Status == api.StatusPinned && info.Form == ""
		}
		return false
	}}
}

// repairCopy has the tracker check or retry a pin now, while the blocks of an add are stored. By itself it may find
// the damage only in a scrub.
func (d *Daemon) repairCopy(c cid.Cid) {
	_, _ = d.tracker.Recover(c) // an add that needs the copy asks again
}

// reusePeers lets this peer's adds ask any member which blocks it has.
func (d *Daemon) reusePeers() *reuse.Peers {
	return &reuse.Peers{
		Pinset: d.state,
		At: func(id peer.ID) reuse.Peer {
			if id == d.ID() {
				return d.reuseServer()
			}
			return d.remote.Reuse(id)
		},
		Up: func() []peer.ID {
			others, _ := blocktransfer.Candidates(d.ID(), d.members(), d.monitor.View())
			return append([]peer.ID{d.ID()}, others...)
		},
	}
}

// released reports whether this peer may drop its copy of a pin that is no longer allocated to it.
func (d *Daemon) released(ctx context.Context, pin api.Pin) bool {
	if !d.cluster.Released(ctx, pin) {
		return false
	}
	others, _ := blocktransfer.Candidates(d.ID(), d.members(), d.monitor.View())
	remote := confirm.Remote{Status: d.remote.Status, Confirm: func(ctx context.Context, id peer.ID, r reuse.PinRevision) (bool, error) {
		return d.remote.Reuse(id).Confirm(ctx, r)
	}}
	return remote.Minimum(ctx, pin, others)
}
