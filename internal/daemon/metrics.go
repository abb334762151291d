package daemon

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/consensus"
	"github.com/holdfast-ipfs/holdfast/internal/httpserver"
	"github.com/holdfast-ipfs/holdfast/internal/telemetry"
	"github.com/holdfast-ipfs/holdfast/pintracker"
	"github.com/holdfast-ipfs/holdfast/rpc"
	"github.com/holdfast-ipfs/holdfast/state"
)

// measured is the pinset as the log builds it.
type measured struct {
	*state.Pinset
	metrics *telemetry.Metrics
}

// Apply is told of, also when it fails: then the peer ends.
func (m measured) Apply(index uint64, commands [][]byte) ([]any, error) {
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

// scrapeTime bounds how long a scrape waits for the node to tell its size.
const scrapeTime = 5 * time.Second

// picture is how this peer stands now. All its parts are there by then, and may
// be closing.
func (d *Daemon) picture() telemetry.Picture {
	return telemetry.Picture{Version: d.opts.Version.Version, Commit: d.opts.Version.Commit,
		Raft: pictureOfRaft(d.log), Pinset: pictureOfPinset(d.state, d.ID()), Tracker: pictureOfTracker(d.tracker), Node: pictureOfNode(d.node),
		Repair: pictureOfRepair(d.cluster), Drain: pictureOfDrain(d.cluster), Moves: pictureOfMoves(d.cluster), Alerts: alertNames(d.cluster, d.ID())}
}

func pictureOfRaft(l *consensus.Log) *telemetry.Raft {
	s := l.Stats()
	return &telemetry.Raft{State: strings.ToLower(s.State), LeaderKnown: s.Leader != "", Term: s.Term, LeaderChanges: s.LeaderChanges,
		LastIndex: s.LastIndex, CommitIndex: s.CommitIndex, AppliedIndex: s.AppliedIndex, Waiting: s.Queue, LastContact: s.LastContact,
		SnapshotIndex: s.SnapshotIndex, SnapshotBytes: s.SnapshotBytes, SnapshotTime: l.SnapshotTime(),
		LoggedBytes: s.LoggedBytes, UnkeptBytes: s.UnkeptBytes}
}

func pictureOfPinset(pinset *state.Pinset, self peer.ID) *telemetry.Pinset {
	s := pinset.Stats()
	return &telemetry.Pinset{Pins: s.Pins, Everywhere: s.Everywhere, Local: s.Everywhere + s.Peers[self], DiskBytes: pinset.DiskBytes()}
}

func pictureOfTracker(t *pintracker.Tracker) *telemetry.Tracker {
	s, scrubbed := t.Stats(), t.Scrubbed()
	return &telemetry.Tracker{Pins: s.Pins, Queue: t.Queued(), Parked: s.Parked, Workers: s.Workers, Pinned: s.Pinned, Unpinned: s.Unpinned, Failed: s.Failed, HeldBytes: t.Held().All().Bytes,
		ScrubbedBlocks: scrubbed.Blocks, ScrubbedBytes: scrubbed.Bytes, ScrubLost: scrubbed.Lost, ScrubPart: scrubbed.Part, ScrubEnded: scrubbed.Ended}
}

func pictureOfNode(n Node) *telemetry.Node {
	s := n.Stats()
	out := &telemetry.Node{Connected: len(s.Connected), Verified: s.Verified, Damaged: s.Damaged, DamageFound: s.DamageFound,
		FetchedBlocks: s.FetchedCount, FetchedBytes: s.FetchedBytes, FetchWaited: s.FetchWaited, GCRuns: s.Collections, GCFailures: s.CollectionsFailed,
		GCTime: s.CollectionTime, FreedBlocks: s.CollectedBlocks, FreedBytes: s.CollectedBytes}
	ctx, cancel := context.WithTimeout(context.Background(), scrapeTime)
	defer cancel()
	if size, err := n.RepoSize(ctx); err == nil {
		out.RepoBytes = &size
	}
	if free, err := n.Free(ctx); err == nil {
		out.FreeBytes = &free
	}
	if a := n.Announcing(ctx); a != nil {
		out.Announcing = &telemetry.Announcing{Online: a.Online, Scheduled: a.Scheduled, Waiting: a.Waiting, Late: a.Late, Announced: a.Announced, FailedToAnnounce: a.Failed}
	}
	return out
}

func pictureOfRepair(c *cluster.Cluster) *telemetry.Repair {
	s := c.Repairs()
	return &telemetry.Repair{LostPeers: s.LostPeers, LostReplicas: s.LostReplicas, Moved: s.Moved, Failed: s.Failed}
}

func pictureOfDrain(c *cluster.Cluster) *telemetry.Drain {
	s := c.Drains()
	return &telemetry.Drain{Peers: s.Peers, PinsLeft: s.PinsLeft, Moved: s.Moved, Failed: s.Failed}
}

func pictureOfMoves(c *cluster.Cluster) *telemetry.Moves {
	s := c.Moves()
	out := &telemetry.Moves{Resting: s.Resting, Rebalancing: s.Rebalancing, ToBalance: s.ToBalance, Adopting: s.Adopting}
	for _, reason := range slices.Sorted(maps.Keys(s.Moves)) {
		now := s.Moves[reason]
		out.Reasons = append(out.Reasons, telemetry.Reason{Name: string(reason), Moved: now.Moved, Failed: now.Failed, Bytes: now.Bytes})
	}
	return out
}

// alertNames are the alerts of this peer.
func alertNames(c *cluster.Cluster, self peer.ID) []string {
	var names []string
	for _, alert := range c.Alerts() {
		if alert.Peer == self {
			names = append(names, alert.Name)
		}
	}
	return names
}
