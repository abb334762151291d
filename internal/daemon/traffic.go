package daemon

import (
	"context"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/consensus"
	"github.com/holdfast-ipfs/holdfast/internal/apps/naming"
	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpserver"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/traffic"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// trafficFile is the file in the data directory with the counts that the leader has not committed.
const trafficFile = "traffic.json"

// servedParts count the bytes served for each namespace.
type servedParts struct {
	counter   *traffic.Counter
	outbox    *traffic.Outbox
	collector *traffic.Collector
}

// openTraffic builds d.served, and returns the calls between its parts on different peers.
func (d *Daemon) openTraffic() []operation.Binding {
	s := &d.served
	s.counter = traffic.NewCounter(d.state, naming.NewOwners(d.nameDirectory()).Of)
	s.outbox = traffic.NewOutbox(traffic.OutboxDeps{Self: d.ID(), Counter: s.counter, FS: d.seams.FS, Path: filepath.Join(d.opts.Dir, trafficFile),
		HandOver: d.handOverTraffic, Wall: d.now, Logger: d.loggerFor("traffic")})
	s.collector = traffic.NewCollector(traffic.CollectorDeps{Pinset: d.state, Log: d.log, Barrier: d.cluster.Barrier, Members: d.members,
		Up: func() []peer.ID { return slices.DeleteFunc(slices.Clone(d.members()), d.isMarkedDown) }, Take: d.takeTraffic,
		Wall: d.now, CheckClock: d.cluster.CheckClock})
	return []operation.Binding{ops.TakeTraffic.Bind(s.outbox.Take), ops.CollectTraffic.Bind(operation.NoResponse(s.collector.Collect))}
}

func (d *Daemon) isMarkedDown(id peer.ID) bool {
	view, known := d.monitor.Lookup(id)
	return id != d.ID() && known && view.State == api.PeerDown
}

func (d *Daemon) takeTraffic(ctx context.Context, from peer.ID, committed uint64) (ops.TrafficBatch, error) {
	if from == d.ID() {
		return d.served.outbox.Take(ctx, committed)
	}
	return ops.TakeTraffic.CallAt(caller.Self(ctx), d.cluster.Operations(), from, committed)
}

func (d *Daemon) handOverTraffic(ctx context.Context) error {
	if _, known := d.log.Leader(); !known || d.failed.Load() || d.membership.Outside() != nil {
		return api.Errorf(api.CodeNoLeader, "this peer has no leader")
	}
	_, err := ops.CollectTraffic.Call(ctx, d.cluster.Operations(), d.ID())
	return err
}

// countDownloads returns the handler of an API with its downloads counted.
func (d *Daemon) countDownloads(server *httpserver.Server, handler http.Handler) http.Handler {
	if server == d.proxy {
		return d.served.counter.Downloads(handler, kuborpc.Root)
	}
	return d.served.counter.Downloads(handler, "/content/", api.DownloadLinkPrefix)
}

// removalCollectTimeout is how long the removal of a peer waits for its traffic counts.
const removalCollectTimeout = 2 * time.Second

// collectingRaft is the Raft configuration of a leader that collects a peer's traffic before it removes the peer.
type collectingRaft struct {
	*consensus.Log
	daemon *Daemon
}

// BeforeRemoval is called by cluster/membership, which finds it at run time.
func (r collectingRaft) BeforeRemoval(ctx context.Context, id peer.ID) {
	if r.daemon.isMarkedDown(id) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, removalCollectTimeout)
	defer cancel()
	if err := r.daemon.served.collector.Collect(ctx, id); err != nil {
		r.daemon.logger.Info("cannot collect the latest traffic of a peer that is being removed", "removed", id, "reason", err)
	}
}
