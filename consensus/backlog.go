package consensus

import (
	"context"
	"errors"
	"log/slog"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ipfs/holdfast/consensus/internal/snapshots"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// entryOverhead is the approximate size of an entry without its data, on disk and on the wire.
const entryOverhead = 64

// keepAllEntries is a TrailingLogs value that never truncates the log.
const keepAllEntries = 1 << 60

// backlog bounds the log by bytes. Raft counts entries, but an entry holds between one and a
// thousand pins, so no count fits. With too high a count, a new peer must replay millions of pins.
// With too low a count, the log is truncated while a peer receives a large snapshot, and the peer
// is sent snapshots forever.
//
// The sizes of entries applied before this process started are unknown. Those entries are kept
// until newer ones fill the budget.
type backlog struct {
	minBytes   int64  // Config.TrailingBytes
	maxEntries uint64 // Config.TrailingLogs

	mu            sync.Mutex
	total         int64         // bytes applied since the process started
	snapshotTotal int64         // total at the last snapshot
	marks         []backlogMark // oldest first, at least minBytes/64 apart
}

// backlogMark is the value of backlog.total at a log index.
type backlogMark struct {
	index uint64
	total int64
}

// add records the size of the applied log entry at index.
func (b *backlog) add(index uint64, bytes int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.total += int64(bytes) + entryOverhead
	if n := len(b.marks); n == 0 || b.total-b.marks[n-1].total >= b.minBytes/64 {
		b.marks = append(b.marks, backlogMark{index: index, total: b.total})
	}
}

// budget returns how many bytes of log to keep behind a snapshot. Sending them should cost less
// than sending the snapshot, yet they should last through its transfer.
func (b *backlog) budget(snapshotBytes int64) int64 { return max(b.minBytes, snapshotBytes/4) }

// due reports whether the log has grown enough for a new snapshot.
func (b *backlog) due(snapshotBytes int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.total-b.snapshotTotal >= b.budget(snapshotBytes)
}

// bytes returns the bytes applied since the process started and since the last snapshot.
func (b *backlog) bytes() (total, since int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.total, b.total - b.snapshotTotal
}

// stale reports whether so much log has accumulated since the last snapshot that a new snapshot
// should be taken before a peer joins.
func (b *backlog) stale() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.total-b.snapshotTotal >= b.minBytes/16
}

// snapshot records a snapshot at index and returns how many trailing entries to keep.
func (b *backlog) snapshot(index uint64, snapshotBytes int64) uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.snapshotTotal = b.total
	// Find the newest mark that is followed by at least a full budget of bytes, and keep the entries after it.
	enough := -1
	for i, mark := range b.marks {
		if b.total-mark.total < b.budget(snapshotBytes) {
			break
		}
		enough = i
	}
	keep := uint64(keepAllEntries)
	if enough >= 0 {
		b.marks = append([]backlogMark(nil), b.marks[enough:]...)
		keep = max(1, index-min(index, b.marks[0].index))
	}
	if b.maxEntries > 0 {
		keep = min(keep, b.maxEntries)
	}
	return keep
}

// compactor triggers snapshots by log size and controls how far the log is truncated.
type compactor struct {
	handle   *raftHandle
	store    *snapshots.Store
	logger   *slog.Logger
	backlog  *backlog
	grown    chan struct{}   // capacity 1; signalled when entries are applied
	stopping <-chan struct{} // closed when Run starts to shut down
}

// onApply records the size of an applied entry and wakes run to check whether a snapshot is due.
func (c *compactor) onApply(index uint64, bytes int) {
	c.backlog.add(index, bytes)
	select {
	case c.grown <- struct{}{}:
	default:
	}
}

// onSnapshot sets how many entries Raft keeps behind the snapshot being taken.
func (c *compactor) onSnapshot(index uint64) {
	r := c.handle.raft.Load()
	if r == nil {
		return // Raft takes no snapshots before it has started
	}
	keep := c.backlog.snapshot(index, c.store.Size())
	config := r.ReloadableConfig()
	config.TrailingLogs = keep
	if err := r.ReloadConfig(config); err != nil {
		c.logger.Warn("cannot set the number of Raft log entries to keep", "entries", keep, "error", err)
	}
}

// run takes a snapshot when the log has outgrown its byte budget or the newest snapshot is corrupt.
// Raft also takes snapshots by entry count.
func (c *compactor) run(ctx context.Context, r *raft.Raft) {
	for {
		select {
		case <-c.grown:
			if c.backlog.due(c.store.Size()) {
				worker.Report(ctx, c.snapshot(r, "the log has grown"))
			}
		case <-c.store.NeedsSnapshot():
			worker.Report(ctx, c.snapshot(r, "the latest snapshot is corrupt"))
		case <-c.stopping:
			return
		}
	}
}

// snapshotForJoin takes a snapshot for a joining peer, which would otherwise have to replay many entries.
func (c *compactor) snapshotForJoin() {
	if r := c.handle.raft.Load(); r != nil && c.backlog.stale() {
		_ = c.snapshot(r, "a peer is joining")
	}
}

// snapshot takes a snapshot. It logs a failure, which only leaves the log longer.
func (c *compactor) snapshot(r *raft.Raft, why string) error {
	err := r.Snapshot().Error()
	if err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) && !errors.Is(err, raft.ErrRaftShutdown) {
		c.logger.Warn("cannot take a snapshot", "why", why, "error", err)
		return err
	}
	return nil
}
