package consensus

import (
	"bytes"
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
)

// Causes of the context that Deps.Lead is given.
var (
	ErrLeadershipEnded = errors.New("this peer is no longer the leader")
	ErrStopped         = errors.New("this peer is stopping")
)

// Deps are what a Log works with.
type Deps struct {
	Machine   Machine
	Transport raft.Transport // Run closes it
	Logs      raft.LogStore
	Stable    raft.StableStore
	FS        vfs.FS // for snapshots
	// Lead does what only the leader does; it may be nil. It is called once
	// this peer has become leader and the machine contains all that was
	// committed before. Its context ends when leadership does, with
	// ErrLeadershipEnded or ErrStopped as cause. The next call, and the end of
	// Run, wait for its return.
	Lead   func(ctx context.Context)
	Logger *slog.Logger
}

// Log is one peer's part in the agreement. It starts and ends its parts, which
// DESIGN.md lists.
type Log struct {
	*proposals
	*membership
	*leading
	*disk

	door       *door
	failure    *failure
	compaction *compaction
	transport  closableTransport
	logger     *slog.Logger

	met       atomic.Uint64 // leaders, see Stats.LeaderChanges
	started   atomic.Bool
	resyncing atomic.Bool   // see Config.Resync
	ready     chan struct{} // closed when raft has started
	stopping  chan struct{} // closed when Run begins to end
	done      chan struct{} // closed when Run has ended
}

// New checks the configuration. Nothing runs and no file is touched before
// Run, HasState or Bootstrap.
func New(config Config, deps Deps) (*Log, error) {
	config = config.withDefaults()
	if err := config.validate(); err != nil {
		return nil, fmt.Errorf("configure consensus: %w", err)
	}
	if deps.Machine == nil || deps.Transport == nil || deps.Logs == nil || deps.Stable == nil || deps.FS == nil {
		return nil, errors.New("configure consensus: a machine, a transport, two stores and a file system are needed")
	}
	recent, err := raft.NewLogCache(entriesCached, deps.Logs)
	if err != nil {
		return nil, fmt.Errorf("configure consensus: %w", err)
	}
	logger := orDiscard(deps.Logger)
	l := &Log{
		door:      &door{self: config.ID},
		failure:   newFailure(logger),
		transport: fenceTransport(deps.Transport),
		logger:    logger,
		ready:     make(chan struct{}),
		stopping:  make(chan struct{}),
		done:      make(chan struct{}),
	}
	l.resyncing.Store(config.Resync)
	store := snapshots.New(deps.FS, deps.FS.PathJoin(config.Dir, "snapshots"), logger)
	if v, ok := deps.Machine.(verifier); ok {
		store.Verify = v.Verify
	}
	l.disk = &disk{config: config, machine: deps.Machine, logs: deps.Logs, fenced: &fencedLogs{LogStore: recent, failure: l.failure},
		stable: deps.Stable, store: store, mark: newWatermark(), transport: l.transport, logger: logger}
	l.compaction = &compaction{door: l.door, store: store, logger: logger, stopping: l.stopping, grown: make(chan struct{}, 1),
		backlog: &backlog{floor: config.TrailingBytes, most: config.TrailingLogs}}
	l.proposals = &proposals{door: l.door, maxCommands: config.MaxBatchCommands, maxBytes: config.MaxBatchBytes,
		queue: make(chan *proposal, queueLength), slots: make(chan struct{}, entriesInFlight), settled: make(chan struct{}, 1), stopping: l.stopping, done: l.done}
	l.membership = &membership{door: l.door, logger: logger, freshen: l.compaction.freshen}
	l.leading = &leading{door: l.door, members: l.membership, failure: l.failure, logger: logger, lead: deps.Lead, barrier: l.ReadIndex, stopping: l.stopping}
	return l, nil
}

// Ready is closed when raft has started. There need not be a leader yet.
func (l *Log) Ready() <-chan struct{} { return l.ready }

// Leader returns the leader that this peer knows.
func (l *Log) Leader() (peer.ID, bool) { return l.door.leader() }

// WaitApplied returns once the machine contains everything up to an index that
// Propose or ReadIndex returned here or on another peer.
func (l *Log) WaitApplied(ctx context.Context, index uint64) error {
	for {
		have, changed := l.mark.get()
		if have >= index {
			return nil
		}
		select {
		case <-changed:
		case <-l.done:
			return api.Errorf(api.CodeUnavailable, "wait for index %d: %w", index, ErrStopped)
		case <-ctx.Done():
			return api.Errorf(api.CodeUnavailable, "wait for index %d, this peer is at %d: %w", index, have, context.Cause(ctx))
		}
	}
}

// Reach is how far the log goes, committed or not, but for the entries at its end that change
// nothing: those of elections, of consistent reads, and behind a burst of writes
// (docs/internals/decisions/raft-log.md). A machine that lacks them lacks nothing.
func (l *Log) Reach() uint64 {
	stats := l.Stats()
	for last := stats.LastIndex; ; last-- {
		var entry raft.Log
		if last <= stats.AppliedIndex || l.disk.logs.GetLog(last, &entry) != nil || !changesNothing(&entry) {
			return last
		}
	}
}

func changesNothing(entry *raft.Log) bool {
	return entry.Type == raft.LogNoop || entry.Type == raft.LogBarrier || entry.Type == raft.LogCommand && bytes.Equal(entry.Data, encodeEntry(nil))
}

// Stats tell how the log stands on this peer. All are zero before Ready.
type Stats struct {
	State         string // Follower, Candidate, Leader or Shutdown
	Term          uint64
	LeaderChanges uint64 // how often this peer came to know a leader since it started, be it the same again
	LastIndex     uint64 // of the log, committed or not
	CommitIndex   uint64
	AppliedIndex  uint64 // that the machine contains
	SnapshotIndex uint64 // of the newest snapshot on disk; 0: none
	SnapshotBytes int64
	LoggedBytes   int64 // of the entries that were applied since the start
	UnkeptBytes   int64 // of those among them that came after the last snapshot
	Leader        peer.ID
	LastContact   time.Duration // since the leader was heard; 0 on the leader, -1: never
	Queue         int           // proposals that wait to become part of an entry
}

// Stats returns a picture of now, without disk access.
func (l *Log) Stats() Stats {
	r := l.door.raft.Load()
	if r == nil {
		return Stats{}
	}
	out := Stats{State: r.State().String(), Term: r.CurrentTerm(), LastIndex: r.LastIndex(), CommitIndex: r.CommitIndex(),
		LeaderChanges: l.met.Load(), LastContact: -1, Queue: len(l.queue)}
	out.AppliedIndex, _ = l.mark.get()
	out.SnapshotIndex = l.store.Last()
	out.SnapshotBytes = l.store.Size()
	out.LoggedBytes, out.UnkeptBytes = l.compaction.backlog.bytes()
	out.Leader, _ = l.Leader()
	if last := r.LastContact(); r.State() == raft.Leader {
		out.LastContact = 0
	} else if !last.IsZero() {
		out.LastContact = time.Since(last)
	}
	return out
}
