package snapshots

import (
	"fmt"

	"github.com/hashicorp/raft"
)

// Take calls write to create a checkpoint in a new directory, and returns it for Raft to persist.
// applied is the machine's index.
func (s *Store) Take(applied uint64, write func(dir string) error) (raft.FSMSnapshot, error) {
	dir, err := s.newTempDir()
	if err != nil {
		return nil, err
	}
	out := &checkpoint{store: s, dir: dir, machineIndex: applied}
	if err := write(s.fs.PathJoin(dir, stateDir)); err != nil {
		out.Release()
		return nil, err
	}
	return out, nil
}

// checkpoint is a raft.FSMSnapshot backed by a temporary directory.
type checkpoint struct {
	store        *Store
	dir          string
	machineIndex uint64
	adopted      bool
}

// Persist moves the checkpoint into target, which must come from the same Store.
func (s *checkpoint) Persist(target raft.SnapshotSink) error {
	own, ok := target.(*sink)
	if !ok {
		return fmt.Errorf("persist checkpoint: unexpected sink type %T", target)
	}
	// Verify it first, because Raft truncates the log once it is persisted.
	if err := s.store.verifyState(s.store.fs.PathJoin(s.dir, stateDir), s.machineIndex, false); err != nil {
		return fmt.Errorf("persist checkpoint: %w", err)
	}
	s.adopted = true
	return own.adopt(s.dir, s.machineIndex)
}

// Release removes the checkpoint unless it was persisted.
func (s *checkpoint) Release() {
	if s.adopted {
		return
	}
	if err := s.store.fs.RemoveAll(s.dir); err != nil {
		s.store.logger.Warn("cannot remove a checkpoint", "folder", s.dir, "error", err)
	}
}
