package snapshots

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ipfs/holdfast/consensus/internal/seal"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// sink creates one snapshot, either from a local checkpoint (adopt) or from a received stream (Write).
type sink struct {
	store    *Store
	meta     Meta
	dir      string // temporary directory; empty before it is created and after it is renamed
	unpacker *unpacker
	done     bool
}

var _ raft.SnapshotSink = (*sink)(nil)

// ID returns the ID to pass to Store.Open.
func (s *sink) ID() string { return s.meta.ID }

// adopt takes ownership of a temporary directory that holds a durable checkpoint.
func (s *sink) adopt(dir string, machineIndex uint64) error {
	s.dir = dir
	files, err := listFiles(s.store.fs, s.store.fs.PathJoin(dir, stateDir), "")
	if err != nil {
		return fmt.Errorf("list the files of the checkpoint: %w", err)
	}
	s.meta.Files, s.meta.MachineIndex = files, machineIndex
	return nil
}

// Write unpacks the next part of a received stream.
func (s *sink) Write(data []byte) (int, error) {
	if s.unpacker == nil {
		dir, err := s.store.newTempDir()
		if err != nil {
			return 0, err
		}
		s.dir = dir
		s.unpacker = newUnpacker(s.store.fs, s.store.fs.PathJoin(dir, stateDir))
	}
	return s.unpacker.Write(data)
}

// Close moves the finished snapshot to its final name and removes old ones. If that move or a check
// before it fails, it discards the snapshot. Raft calls either Close or Cancel.
func (s *sink) Close() error {
	if s.done {
		return nil
	}
	s.done = true
	if err := s.finish(); err != nil {
		return errors.Join(fmt.Errorf("finish snapshot %s: %w", s.meta.ID, err), s.discard())
	}
	if err := s.store.reap(); err != nil {
		s.store.logger.Warn("cannot list old snapshots for removal", "error", err)
	}
	return nil
}

func (s *sink) finish() error {
	if s.dir == "" {
		return errors.New("no data was written")
	}
	// A newer snapshot arrived from the leader while this local one was being taken. Publishing it
	// would move Raft's snapshot index backwards.
	if newest := s.store.Last(); s.meta.Index < newest {
		return fmt.Errorf("it ends at entry %d, but a snapshot up to %d already exists", s.meta.Index, newest)
	}
	if s.unpacker != nil {
		header, err := s.unpacker.finish()
		if err != nil {
			return err
		}
		s.meta.Files, s.meta.MachineIndex = header.Files, header.MachineIndex
		// The stream checksum only covers what the sender read, which may have been corrupt. Verify the
		// content before this peer depends on it.
		if err := s.store.verifyState(s.store.fs.PathJoin(s.dir, stateDir), header.MachineIndex, true); err != nil {
			return err
		}
	}
	data, err := json.Marshal(s.meta)
	if err != nil {
		return fmt.Errorf("encode %s: %w", metaFile, err)
	}
	fs := s.store.fs
	if err := atomicfile.Create(fs, fs.PathJoin(s.dir, metaFile), seal.Add(data)); err != nil {
		return fmt.Errorf("write %s: %w", metaFile, err)
	}
	if err := atomicfile.SyncDir(fs, s.dir); err != nil {
		return err
	}
	if err := fs.Rename(s.dir, s.store.path(s.meta.ID)); err != nil {
		return err
	}
	s.dir = ""
	if err := atomicfile.SyncDir(fs, s.store.dir); err != nil {
		s.store.remove(s.meta.ID)
		return err
	}
	s.store.setNewest(s.meta)
	return nil
}

// Cancel discards the snapshot.
func (s *sink) Cancel() error {
	if s.done {
		return nil
	}
	s.done = true
	return s.discard()
}

func (s *sink) discard() error {
	if s.unpacker != nil {
		s.unpacker.abort()
	}
	if s.dir == "" {
		return nil
	}
	if err := s.store.fs.RemoveAll(s.dir); err != nil {
		return fmt.Errorf("remove unfinished snapshot: %w", err)
	}
	return nil
}
