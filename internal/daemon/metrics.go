package daemon

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/consensus"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpserver"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts/catalog"
	"github.com/holdfast-ipfs/holdfast/internal/observe/telemetry"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/pintracker"
	"github.com/holdfast-ipfs/holdfast/rpc"
	"github.com/holdfast-ipfs/holdfast/state"
)

// measuredPinset is a pinset that records how long Apply takes.
type measuredPinset struct {
	*state.Pinset
	metrics *telemetry.Metrics
}

func (m measuredPinset) Apply(index uint64, commands [][]byte) ([]any, error) {
	begun := time.Now()
	results, err := m.Pinset.Apply(index, commands)
	m.metrics.Applied(time.Since(begun), len(commands))
	return results, err
}

func httpEvents(m *telemetry.Metrics) httpserver.Events {
	return httpserver.Events{Begun: m.HTTPBegun, Answered: m.HTTPAnswered, Refused: m.HTTPRefused}
}

func rpcEvents(m *telemetry.Metrics) rpc.Events {
	return rpc.Events{Calls: m.RPCCalls, Called: m.RPCCalled, Serves: m.RPCServes, Served: m.RPCServed, Refused: m.RPCRefused}
}

// scrapeTimeout bounds how long a scrape waits for the node.
const scrapeTimeout = 5 * time.Second

// snapshot collects the current metric values. It may run while the components are closing.
func (d *Daemon) snapshot() telemetry.Snapshot {
	pins, repairs, drains := d.state.Stats(), d.cluster.Repairs(), d.cluster.Drains()
	out := telemetry.Snapshot{
		Version: d.opts.Version.Version,
		Commit:  d.opts.Version.Commit,
		Raft:    raftMetrics(d.log),
		Pinset: &telemetry.Pinset{
			Pins:       pins.Pins - min(pins.Pins, d.state.ShardCount()),
			Everywhere: pins.Everywhere,
			Local:      pins.Everywhere + pins.Peers[d.ID()],
			DiskBytes:  d.state.DiskBytes(),
		},
		Namespaces: namespaceMetrics(d.state),
		Served:     d.served.counter.Each,
		Events:     d.eventMetrics(),
		Tracker:    trackerMetrics(d.tracker),
		Node:       nodeMetrics(d.node),
		Repair:     &telemetry.Repair{LostPeers: repairs.LostPeers, LostReplicas: repairs.LostReplicas, Moved: repairs.Moved, Failed: repairs.Failed},
		Drain:      &telemetry.Drain{Peers: drains.Peers, PinsLeft: drains.PinsLeft, Moved: drains.Moved, Failed: drains.Failed},
		Workers:    d.workers.List(),
		Moves:      moveMetrics(d.cluster),
		Backup:     d.backupMetrics(),
		Webhooks:   new(telemetry.Webhooks(d.webhooks.Stats())),
		ReadCache:  new(telemetry.ReadCache(d.readCache.Stats())),
	}
	out.Moves.Zones, _ = d.overview.OwnZones(caller.Self(context.Background())) // it fails only without a caller
	out.Node.Public, _ = d.publicState()
	out.Tracker.TenantPins = d.tenantFaults.Tenants(out.Tracker.Pins)
	for _, alert := range d.cluster.Alerts() {
		if alert.Peer == d.ID() && alert.Tenant {
			out.TenantAlerts = append(out.TenantAlerts, alert.Name)
		} else if alert.Peer == d.ID() && catalog.Of(alert.Name).Notice {
			out.Notices = append(out.Notices, alert.Name)
		} else if alert.Peer == d.ID() {
			out.Alerts = append(out.Alerts, alert.Name)
		}
	}
	return out
}

// publicState returns what the public network sees of the embedded node, if there is one.
func (d *Daemon) publicState() (*api.PublicPeer, []api.Condition) {
	if d.localNode.Public == nil {
		return nil, nil
	}
	return d.localNode.Public()
}

func raftMetrics(l *consensus.Log) *telemetry.Raft {
	s := l.Stats()
	return &telemetry.Raft{
		State:              strings.ToLower(s.State),
		LeaderKnown:        s.Leader != "",
		Term:               s.Term,
		LeaderChanges:      s.LeaderChanges,
		LastIndex:          s.LastIndex,
		CommitIndex:        s.CommitIndex,
		AppliedIndex:       s.AppliedIndex,
		Waiting:            s.Queue,
		LastContact:        s.LastContact,
		SnapshotIndex:      s.SnapshotIndex,
		SnapshotBytes:      s.SnapshotBytes,
		SnapshotTime:       l.SnapshotTime(),
		LoggedBytes:        s.LoggedBytes,
		SinceSnapshotBytes: s.UnkeptBytes,
	}
}

func trackerMetrics(t *pintracker.Tracker) *telemetry.Tracker {
	s, scrubbed := t.Stats(), t.Scrubbed()
	return &telemetry.Tracker{
		Pins:           s.Pins,
		Queue:          t.Queued(),
		Parked:         s.Parked,
		Workers:        s.Workers,
		Pinned:         s.Pinned,
		Unpinned:       s.Unpinned,
		Failed:         s.Failed,
		HeldBytes:      t.Held().All().Bytes,
		ScrubbedBlocks: scrubbed.Blocks,
		ScrubbedBytes:  scrubbed.Bytes,
		ScrubLost:      scrubbed.Lost,
		ScrubProgress:  scrubbed.Part,
		ScrubEnded:     scrubbed.Ended,
	}
}

func nodeMetrics(n Node) *telemetry.Node {
	s := n.Stats()
	out := &telemetry.Node{
		Connected:     len(s.Connected),
		Disks:         nodeDisks(n),
		Verified:      s.Verified,
		Damaged:       s.Damaged,
		DamageFound:   s.DamageFound,
		FetchedBlocks: s.FetchedCount,
		FetchedBytes:  s.FetchedBytes,
		FetchWaited:   s.FetchWaited,
		GCRuns:        s.Collections,
		GCFailures:    s.CollectionsFailed,
		GCTime:        s.CollectionTime,
		FreedBlocks:   s.CollectedBlocks,
		FreedBytes:    s.CollectedBytes,
	}
	ctx, cancel := context.WithTimeout(context.Background(), scrapeTimeout)
	defer cancel()
	if size, err := n.RepoSize(ctx); err == nil {
		out.RepoBytes = &size
	}
	if free, err := n.Free(ctx); err == nil {
		out.FreeBytes = &free
	}
	if a := n.Announcing(ctx); a != nil {
		out.Announcing = &telemetry.Announcing{
			Online:           a.Online,
			Scheduled:        a.Scheduled,
			Waiting:          a.Waiting,
			Late:             a.Late,
			Announced:        a.Announced,
			FailedToAnnounce: a.Failed,
		}
	}
	return out
}

func moveMetrics(c *cluster.Cluster) *telemetry.Moves {
	s := c.Moves()
	out := &telemetry.Moves{InMaintenance: s.Resting, Rebalancing: s.Rebalancing, ToBalance: s.ToBalance, ApplyingPolicy: s.Adopting}
	for _, reason := range slices.Sorted(maps.Keys(s.Moves)) {
		now := s.Moves[reason]
		out.Reasons = append(out.Reasons, telemetry.Reason{Name: string(reason), Moved: now.Moved, Failed: now.Failed, Bytes: now.Bytes})
	}
	return out
}
