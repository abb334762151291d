package daemon

import (
	"context"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/replica/drainwarning"
)

// drainWarnings may be called before the uploads and the monitor are open.
func (d *Daemon) drainWarnings() drainwarning.Checker {
	return drainwarning.Checker{Self: d.ID(), Node: d.node, GetPin: d.state.Get, Remote: d.remote.DrainWarnings,
		Uploads: func(q api.UploadQuery) []api.Upload { return d.uploads.Local(q) },
		View:    func() []api.PeerView { return d.monitor.View() },
		Members: d.state.Members, Minimum: func() int { return d.settings.Combined().Config.ReplicationMin }}
}

func (d *Daemon) removalOperations() []operation.Binding {
	return []operation.Binding{ops.RemovalWarnings.Bind(func(ctx context.Context, id peer.ID) ([]string, error) {
		if !slices.Contains(d.members(), id) {
			return nil, api.Errorf(api.CodeNotFound, "%s is not a member; 'cluster-ctl peers ls' lists the peers", id)
		}
		return append([]string{}, d.drainWarnings().Of(ctx, id)...), nil // an empty list is not null
	})}
}
