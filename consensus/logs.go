package consensus

import (
	"errors"
	"fmt"
	"runtime"
	"sync"

	"github.com/hashicorp/raft"
)

// fencedLogs wraps the log store that Raft uses. It hides raft.MonotonicLogStore: with such a store
// Raft drops the entire log after installing a snapshot but still assumes that the entries after
// the snapshot exist (the cause of hashicorp/raft#697). Instead, reconcile leaves a log that agrees
// with the snapshot and has no gap.
type fencedLogs struct {
	raft.LogStore
	failure *failure

	mu       sync.Mutex
	boundary raft.Log // index and term of the newest installed snapshot
}

// GetLog reads an entry. It also serves the last entry of the newest snapshot if the log lacks it,
// because the leader's next message checks its term.
//
// An unreadable entry stops the peer. Raft panics on read errors in some code paths, so it gets a
// no-op entry instead. That is safe: the failure is recorded first, and from then on no entry is
// applied, written or sent.
func (f *fencedLogs) GetLog(index uint64, out *raft.Log) error {
	first, last, err := logBounds(f)
	if err == nil {
		err = raft.ErrLogNotFound
		// raft-wal still returns entries truncated from the start of a segment.
		if first <= index && index <= last {
			err = f.LogStore.GetLog(index, out)
		}
	}
	if err == nil {
		return nil
	}
	if errors.Is(err, raft.ErrLogNotFound) {
		f.mu.Lock()
		boundary := f.boundary
		f.mu.Unlock()
		// Index 1 is not served this way: it has no predecessor, so its term alone is never needed.
		if index == boundary.Index && index > 1 {
			*out = boundary
			return nil
		}
		return raft.ErrLogNotFound // unwrapped, because Raft compares with ==
	}
	f.failure.fail(fmt.Errorf("log entry %d cannot be read: %w; %s", index, err, rejoinAdvice))
	*out = raft.Log{Index: index, Type: raft.LogNoop}
	return nil
}

// StoreLog stores an entry.
func (f *fencedLogs) StoreLog(entry *raft.Log) error { return f.StoreLogs([]*raft.Log{entry}) }

// StoreLogs stores entries, unless this peer has failed.
func (f *fencedLogs) StoreLogs(entries []*raft.Log) error {
	if f.failure.failed() {
		return errFailed
	}
	return f.LogStore.StoreLogs(entries)
}

// DeleteRange deletes the existing entries in an inclusive range, unless this peer has failed.
func (f *fencedLogs) DeleteRange(low, high uint64) error {
	if f.failure.failed() {
		return errFailed
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.deleteRange(low, high)
}

func (f *fencedLogs) deleteRange(low, high uint64) error {
	first, last, err := logBounds(f)
	if err != nil {
		return err
	}
	low, high = max(low, first), min(high, last)
	if first == 0 || low > high {
		return nil
	}
	if err := f.LogStore.DeleteRange(low, high); err != nil {
		return fmt.Errorf("delete log entries %d to %d: %w", low, high, err)
	}
	return nil
}

// logBounds returns the first and last index, both 0 for an empty log.
func logBounds(logs raft.LogStore) (first, last uint64, err error) {
	if first, err = logs.FirstIndex(); err != nil {
		return 0, 0, fmt.Errorf("read first index of the log: %w", err)
	}
	if last, err = logs.LastIndex(); err != nil {
		return 0, 0, fmt.Errorf("read last index of the log: %w", err)
	}
	return first, last, nil
}

// has reports whether the log holds an entry with this index and term. It returns false on a read
// error, which Raft's own read will report.
func (f *fencedLogs) has(index, term uint64) bool {
	first, last, err := logBounds(f)
	if err != nil || index < first || index > last {
		return false
	}
	var entry raft.Log
	return f.LogStore.GetLog(index, &entry) == nil && entry.Term == term
}

// reconcile makes the log consistent with a snapshot that ends at (index, term). Raft must not be
// writing, so it is called before Raft starts or while Raft waits for a restore.
//
//   - A log that ends before the snapshot is dropped, because Raft appends after the snapshot and
//     the store does not allow gaps.
//   - A log that contains the snapshot's last entry is kept.
//   - Otherwise the entries up to index conflict with committed ones and are deleted. Later entries
//     are kept, because Raft still tracks them and overwrites them when the leader sends its own.
//     Without this the leader resends the same snapshot forever (hashicorp/raft#697).
func (f *fencedLogs) reconcile(index, term uint64) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.boundary = raft.Log{Index: index, Term: term, Type: raft.LogNoop}
	first, last, err := logBounds(f)
	if err != nil {
		return err
	}
	if first == 0 || first > index {
		return nil
	}
	if last < index {
		return f.deleteRange(first, last)
	}
	var entry raft.Log
	if err := f.LogStore.GetLog(index, &entry); err != nil {
		return fmt.Errorf("log entry %d cannot be read: %w", index, err)
	}
	if entry.Term == term {
		return nil
	}
	return f.deleteRange(first, index)
}

// fencedStable stops the peer if the term cannot be written. Raft would panic, so a full disk would
// crash the process.
type fencedStable struct {
	raft.StableStore
	failure *failure
}

// SetUint64 stores a number durably. If the current term cannot be stored, it records a fatal error
// and exits the calling goroutine.
func (f fencedStable) SetUint64(key []byte, value uint64) error {
	err := f.StableStore.SetUint64(key, value)
	if err == nil || string(key) != keyCurrentTerm {
		return err
	}
	f.failure.fail(fmt.Errorf("write current term: %w", err))
	runtime.Goexit() // ends Raft's main goroutine and runs its deferred calls
	return nil
}
