package consensus

import (
	"errors"
	"fmt"
	"io"
	"log/slog"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ipfs/holdfast/consensus/internal/snapshots"
)

// Machine is the replicated state machine. It is called from one goroutine at a time.
type Machine interface {
	// Apply executes the commands of one log entry and returns one result for each. index is always
	// above Applied. An error stops the peer.
	Apply(index uint64, commands [][]byte) ([]any, error)
	// Applied returns the index of the last Apply that the state reflects. A crash may lower it, but
	// the state must match the index.
	Applied() uint64
	// Checkpoint durably writes the state to dir, which does not exist yet. It blocks Apply, so it
	// should take only milliseconds.
	Checkpoint(dir string) error
	// Restore atomically replaces the state with a checkpoint. It must not modify dir, which is a
	// snapshot that may be sent to other peers.
	Restore(dir string) error
}

var errRestore = errors.New("restore snapshot")

// applyResult is the response that Raft passes from the FSM to the proposer.
type applyResult struct {
	results []any
	err     error
}

// fsm adapts a Machine to raft.FSM. Raft calls it from its FSM goroutine.
type fsm struct {
	machine    Machine
	store      *snapshots.Store
	logs       *fencedLogs
	applied    *watermark
	failure    *failure
	logger     *slog.Logger
	onApply    func(index uint64, bytes int) // called after each applied entry; may be nil
	onSnapshot func(index uint64)            // called when a snapshot up to index is taken; may be nil
	onMembers  func(index uint64)            // called before a membership entry counts as applied; may be nil

	lastSeen uint64 // last index received from Raft since the start
	// diverged makes the next restore from a snapshot replace the machine's state, even if the
	// snapshot's index is not higher.
	diverged bool
}

// Raft passes membership entries only to a BatchingFSM. Without them WaitApplied could wait for an
// index that never arrives.
var _ raft.BatchingFSM = (*fsm)(nil)

// ApplyBatch applies committed entries.
func (f *fsm) ApplyBatch(entries []*raft.Log) []any {
	out := make([]any, len(entries))
	for i, entry := range entries {
		out[i] = f.Apply(entry)
	}
	return out
}

// Apply applies one committed entry. After a failure it ignores the entries that Raft still
// delivers during shutdown.
func (f *fsm) Apply(entry *raft.Log) any {
	if f.failure.failed() {
		return applyResult{err: errFailed}
	}
	var out applyResult
	if entry.Type == raft.LogCommand {
		out = f.applyCommands(entry)
		if out.err != nil {
			f.failure.fail(out.err)
			return out
		}
	}
	if entry.Type == raft.LogConfiguration && f.onMembers != nil {
		f.onMembers(entry.Index)
	}
	f.lastSeen = entry.Index
	f.applied.advance(entry.Index)
	if f.onApply != nil {
		f.onApply(entry.Index, len(entry.Data))
	}
	return out
}

func (f *fsm) applyCommands(entry *raft.Log) applyResult {
	commands, err := decodeEntry(entry.Data)
	if err != nil {
		return applyResult{err: fmt.Errorf("decode log entry %d: %w", entry.Index, err)}
	}
	// After a restart Raft replays the log from its last snapshot. Skip what the machine has already persisted.
	if len(commands) == 0 || entry.Index <= f.machine.Applied() {
		return applyResult{}
	}
	results, err := f.machine.Apply(entry.Index, commands)
	if err != nil {
		return applyResult{err: fmt.Errorf("apply log entry %d: %w", entry.Index, err)}
	}
	if len(results) != len(commands) {
		return applyResult{err: fmt.Errorf("apply log entry %d: the state machine returned %d results for %d commands", entry.Index, len(results), len(commands))}
	}
	return applyResult{results: results}
}

// Snapshot writes a checkpoint of the state machine and returns it for Raft to persist.
func (f *fsm) Snapshot() (raft.FSMSnapshot, error) {
	if f.failure.failed() {
		return nil, errFailed
	}
	machineIndex := f.machine.Applied()
	if f.lastSeen < machineIndex {
		// Raft would label the checkpoint with an index older than its content, and a peer that received it
		// would appear to have lost log entries.
		return nil, fmt.Errorf("take checkpoint: still replaying the log up to entry %d, now at %d", machineIndex, f.lastSeen)
	}
	snapshot, err := f.store.Take(machineIndex, f.machine.Checkpoint)
	if err != nil {
		return nil, fmt.Errorf("take checkpoint: %w", err)
	}
	if f.onSnapshot != nil {
		f.onSnapshot(f.lastSeen)
	}
	return snapshot, nil
}

// Restore restores the machine from a snapshot. Raft has already written the snapshot to our store,
// so its directory is used and source is not read.
func (f *fsm) Restore(source io.ReadCloser) error {
	if f.failure.failed() {
		return errFailed
	}
	if wrapper, ok := source.(raft.ReadCloserWrapper); ok {
		source = wrapper.WrappedReadCloser()
	}
	meta, dir, ok := snapshots.FromReader(source)
	if !ok {
		return fmt.Errorf("restore snapshot: unexpected source type %T", source)
	}
	if err := f.restore(meta, dir); err != nil {
		f.failure.fail(err)
		return err
	}
	return nil
}

func (f *fsm) restore(meta snapshots.Meta, dir string) error {
	if f.diverged || f.machine.Applied() < meta.MachineIndex {
		f.logger.Info("restoring the state from a snapshot", "id", meta.ID, "index", meta.Index)
		if err := f.machine.Restore(dir); err != nil {
			return fmt.Errorf("%w %s: %w", errRestore, meta.ID, err)
		}
		if got := f.machine.Applied(); got != meta.MachineIndex {
			return fmt.Errorf("%w %s: the state is at index %d instead of %d", errRestore, meta.ID, got, meta.MachineIndex)
		}
		f.diverged = false
	}
	if err := f.logs.reconcile(meta.Index, meta.Term); err != nil {
		return fmt.Errorf("restore snapshot %s: %w", meta.ID, err)
	}
	f.lastSeen = max(f.lastSeen, meta.Index)
	f.applied.advance(meta.Index)
	return nil
}
