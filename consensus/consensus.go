package consensus

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/consensus/internal/snapshots"
	"github.com/holdfast-ipfs/holdfast/internal/optional"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
)

// Cancellation causes of the context passed to Deps.Lead.
var (
	ErrLeadershipEnded = errors.New("this peer is no longer the leader")
	ErrStopped         = errors.New("this peer is stopping")
)

// Deps holds the dependencies of a Log.
type Deps struct {
	Machine   Machine
	Transport raft.Transport // closed by Run
	Logs      raft.LogStore
	Stable    raft.StableStore
	FS        vfs.FS // holds the snapshots
	// Lead, if not nil, runs the leader's work. It is called once this peer is the leader and has
	// applied all earlier commits. Its context is cancelled when leadership ends, with
	// ErrLeadershipEnded or ErrStopped as the cause. The next call and the end of Run wait for it to return.
	Lead   func(ctx context.Context)
	Logger *slog.Logger
	// Health times the writes to the log, and says when this peer must not lead. It may be nil.
	Health *sickness.Local
}

// Log is one peer's replica of the Raft log. It is safe for concurrent use. DESIGN.md describes its
// components.
type Log struct {
	*batcher
	*membership
	*leaderLoop
	*disk
	*pacer
	*demander

	handle    *raftHandle
	health    *sickness.Local
	failure   *failure
	compactor *compactor
	transport closableTransport
	logger    *slog.Logger

	leaderChanges atomic.Uint64 // see Stats.LeaderChanges
	leaderSignal  leaderSignal
	started       atomic.Bool
	resyncing     atomic.Bool   // see Config.Resync
	ready         chan struct{} // closed when Raft has started
	stopping      chan struct{} // closed when Run starts to shut down
	done          chan struct{} // closed when Run returns
	defaultLease  time.Duration // 0 if Config.LeaderLease is set
}

// New validates the configuration and returns a Log. It starts nothing and does not access the disk.
func New(config Config, deps Deps) (*Log, error) {
	explicitLease := config.LeaderLease != 0
	config = config.withDefaults()
	if err := config.validate(); err != nil {
		return nil, fmt.Errorf("configure consensus: %w", err)
	}
	if deps.Machine == nil || deps.Transport == nil || deps.Logs == nil || deps.Stable == nil || deps.FS == nil {
		return nil, errors.New("configure consensus: Machine, Transport, Logs, Stable and FS are required")
	}
	health := cmp.Or(deps.Health, sickness.NewLocal())
	logger := cmp.Or(deps.Logger, slog.New(slog.DiscardHandler))
	l := &Log{
		handle:    &raftHandle{self: config.ID, server: serverID(config.ID)},
		health:    health,
		failure:   newFailure(logger),
		transport: fenceTransport(deps.Transport),
		logger:    logger,
		ready:     make(chan struct{}),
		stopping:  make(chan struct{}),
		done:      make(chan struct{}),
	}
	if !explicitLease {
		l.defaultLease = config.LeaderLease
	}
	l.resyncing.Store(config.Resync)
	timed := timedLogs{deps.Logs, func() func() { return health.TimeWrite(config.Dir) }}
	recent := &entryCache{LogStore: watchedLogs{timed, func(last uint64) { l.pacer.storing(last) }}}
	store := snapshots.New(deps.FS, deps.FS.PathJoin(config.Dir, "snapshots"), logger)
	if v, ok := deps.Machine.(optional.Verifier); ok {
		store.Verify = v.Verify
	}
	l.disk = &disk{config: config, machine: deps.Machine, logs: deps.Logs, fenced: &fencedLogs{LogStore: recent, failure: l.failure},
		stable: deps.Stable, store: store, applied: newWatermark(), transport: l.transport, logger: logger}
	l.compactor = &compactor{handle: l.handle, store: store, logger: logger, stopping: l.stopping, grown: make(chan struct{}, 1),
		backlog: &backlog{minBytes: config.TrailingBytes, maxEntries: config.TrailingLogs}}
	l.batcher = &batcher{handle: l.handle, maxCommands: config.MaxBatchCommands, maxBytes: config.MaxBatchBytes,
		queue: make(chan *proposal, queueLength), slots: make(chan struct{}, entriesInFlight),
		idle: make(chan struct{}, 1), stopping: l.stopping, done: l.done}
	l.pacer = &pacer{handle: l.handle, watermark: l.applied, stopping: l.stopping, lanes: map[raft.ServerID]*lane{},
		timeout: config.HeartbeatTimeout, lease: config.LeaderLease}
	l.demander = &demander{handle: l.handle, needed: make(chan struct{}, 1), stopping: l.stopping}
	l.membership = &membership{handle: l.handle, logger: logger, snapshotForJoin: l.compactor.snapshotForJoin, lastChange: newWatermark(),
		pacer: l.pacer, answerTimeout: config.HeartbeatTimeout}
	l.leaderLoop = &leaderLoop{handle: l.handle, members: l.membership, failure: l.failure, logger: logger,
		lead: deps.Lead, barrier: l.ReadIndex, stopping: l.stopping, transferLimit: transferMargin + 2*config.ElectionTimeout}
	return l, nil
}

// Ready returns a channel that is closed when Raft has started. There may be no leader yet.
func (l *Log) Ready() <-chan struct{} { return l.ready }

// Leader returns the current leader, if this peer knows one.
func (l *Log) Leader() (peer.ID, bool) { return l.handle.leader() }

// WaitApplied blocks until the machine has applied an index that Propose or ReadIndex returned on any peer.
func (l *Log) WaitApplied(ctx context.Context, index uint64) error {
	for {
		have, changed := l.applied.get()
		if have >= index {
			return nil
		}
		l.Demand()
		select {
		case <-changed:
		case <-l.done:
			return api.Errorf(api.CodeUnavailable, "wait for index %d: %w", index, ErrStopped)
		case <-ctx.Done():
			return api.Errorf(api.CodeUnavailable, "wait for index %d, this peer is at %d: %w", index, have, context.Cause(ctx))
		}
	}
}

// Reach returns the index of the last log entry that may change the state machine, committed or
// not. It skips unapplied no-ops at the end of the log, which come from elections, read barriers
// and commit announcements (docs/internals/decisions/raft-log.md).
func (l *Log) Reach() uint64 {
	stats := l.Stats()
	for last := stats.LastIndex; ; last-- {
		var entry raft.Log
		if last <= stats.AppliedIndex || l.disk.logs.GetLog(last, &entry) != nil || !isNoop(&entry) {
			return last
		}
	}
}

func isNoop(entry *raft.Log) bool {
	return entry.Type == raft.LogNoop || entry.Type == raft.LogBarrier ||
		entry.Type == raft.LogCommand && bytes.Equal(entry.Data, encodeEntry(nil))
}

// Stats describes the log on this peer. All fields are zero before Ready.
type Stats struct {
	State         string // Follower, Candidate, Leader or Shutdown
	Term          uint64
	LeaderChanges uint64 // times this peer learned of a leader since it started, including the same one again
	LastIndex     uint64 // last log index, committed or not
	CommitIndex   uint64
	AppliedIndex  uint64 // last index that the machine has applied
	SnapshotIndex uint64 // index of the newest snapshot on disk, or 0
	SnapshotBytes int64
	LoggedBytes   int64 // size of the entries applied since the start
	UnkeptBytes   int64 // the part of LoggedBytes after the last snapshot
	Leader        peer.ID
	LastContact   time.Duration // time since contact with the leader; 0 on the leader, -1 if never
	Queue         int           // proposals waiting to be batched
}

// Stats returns the current statistics without disk access.
func (l *Log) Stats() Stats {
	r := l.handle.raft.Load()
	if r == nil {
		return Stats{}
	}
	out := Stats{State: r.State().String(), Term: r.CurrentTerm(), LastIndex: r.LastIndex(), CommitIndex: r.CommitIndex(),
		LeaderChanges: l.leaderChanges.Load(), LastContact: -1, Queue: len(l.queue)}
	out.AppliedIndex, _ = l.applied.get()
	out.SnapshotIndex = l.store.Last()
	out.SnapshotBytes = l.store.Size()
	out.LoggedBytes, out.UnkeptBytes = l.compactor.backlog.bytes()
	out.Leader, _ = l.Leader()
	if r.State() == raft.Leader && l.handle.resignation.covers(out.Term) {
		out.State = raft.Follower.String()
	}
	if last := r.LastContact(); r.State() == raft.Leader {
		out.LastContact = 0
	} else if !last.IsZero() {
		out.LastContact = time.Since(last)
	}
	return out
}
