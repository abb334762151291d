package daemon

import (
	"context"
	"io"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/consensus"
	"github.com/holdfast-ipfs/holdfast/internal/observe/bundle"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

func (d *Daemon) debugOperations() []operation.Binding {
	collector := &bundle.Collector{Self: d.ID(), Members: d.namedMembers, Wall: d.seams.Wall,
		Cluster: []bundle.Source{
			bundle.JSON("health.json", func(ctx context.Context) (api.Verdict, error) { return d.overview.CheckHealth(ctx) }),
			bundle.Value("reports.json", d.monitor.View),
		},
		FilesOf: func(ctx context.Context, id peer.ID, profile time.Duration) bundle.Files {
			if id == d.ID() {
				return d.debugFiles(ctx, profile)
			}
			return bundle.Fetch(ctx, d.remote, id, profile)
		}}
	return []operation.Binding{ops.DebugBundle.Bind(func(ctx context.Context, req api.BundleRequest) (operation.File, error) {
		d.logger.Info("a debug bundle was requested", "by", caller.Of(ctx).String()) // the audit record needs a leader
		return operation.File{Name: ops.BundleName(d.seams.Wall()), Write: func(w io.Writer) error { return collector.Write(ctx, req, w) }}, nil
	})}
}

// namedMembers returns the names of the members and of this peer.
func (d *Daemon) namedMembers() map[peer.ID]string {
	names := map[peer.ID]string{}
	for _, id := range d.members() {
		member, _, _ := d.state.Member(id) // the ID is enough
		names[id] = member.Name
	}
	names[d.ID()] = d.opts.Config.PeerName
	return names
}

// debugFiles returns this peer's part of a debug bundle. Calls arrive before the peer is ready.
func (d *Daemon) debugFiles(ctx context.Context, profile time.Duration) bundle.Files {
	type raftState struct {
		consensus.Stats
		Members        []api.RaftMember
		CommandVersion uint32
	}
	ready := relayHandler{d}.checkReady
	return bundle.Local(ctx, profile,
		bundle.Value("version.json", func() api.Version { return d.opts.Version }),
		bundle.Value("settings.json", func() map[string]bundle.Setting { return bundle.Settings(d.Settings().Lines) }),
		bundle.Value("workers.json", d.localWorkers),
		bundle.Value("raft.json", func() raftState { return raftState{d.log.Stats(), d.log.Members(), d.state.Version()} }),
		bundle.JSON("ready.json", func(ctx context.Context) (api.Readiness, error) { return d.Readiness(ctx), nil }),
		bundle.Text("metrics.txt", func(_ context.Context, w io.Writer) error { return d.metrics.WriteText(w) }),
		bundle.JSON("id.json", d.cluster.LocalID).If(ready),
		bundle.Value("alerts.json", d.cluster.Alerts).If(ready),
		bundle.Value("alert-history.json", func() []api.AlertRecord { return d.alerts.Records() }).If(ready))
}
