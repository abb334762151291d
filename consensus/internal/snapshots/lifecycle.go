package snapshots

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"

	"github.com/cockroachdb/errors/oserror"
	"github.com/hashicorp/raft"

	"github.com/holdfast-ipfs/holdfast/consensus/internal/seal"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// cached returns the result of the first read of a snapshot. Results are cached so that Raft sees
// the same snapshots that the machine was restored from, even if a later read would differ.
func (s *Store) cached(id string) (meta Meta, known, corrupt bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	meta, known = s.known[id]
	return meta, known, s.corrupt[id] != nil
}

// MarkCorrupt excludes a snapshot from listings until the next restart. It stays on disk until
// there are enough newer intact snapshots.
func (s *Store) MarkCorrupt(id string, cause error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.corrupt[id] = cause
}

// Corrupt returns the errors of the snapshots marked corrupt, by directory.
func (s *Store) Corrupt() map[string]error {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := map[string]error{}
	for id, cause := range s.corrupt {
		out[s.path(id)] = cause
	}
	return out
}

// verifyState checks that a checkpoint is intact and has the given applied index.
func (s *Store) verifyState(dir string, index uint64, full bool) error {
	if s.Verify == nil {
		return nil
	}
	applied, err := s.Verify(dir, full)
	if err == nil && applied != index {
		err = fmt.Errorf("checkpoint %s is at entry %d, want %d", dir, applied, index)
	}
	return err
}

// verifyBeforeSend fully verifies a snapshot. A corrupt one is marked and a replacement requested.
// System call errors may be temporary, so they do not mark it.
func (s *Store) verifyBeforeSend(meta Meta) error {
	err := s.verifyState(s.path(meta.ID, stateDir), meta.MachineIndex, true)
	if err == nil {
		return nil
	}
	err = fmt.Errorf("send snapshot %s: %w", meta.ID, err)
	if cause := syscall.Errno(0); errors.As(err, &cause) {
		return err
	}
	s.MarkCorrupt(meta.ID, err)
	s.logger.Error("cannot send a corrupt snapshot", "id", meta.ID, "error", err)
	select {
	case s.needsSnapshot <- struct{}{}:
	default:
	}
	return err
}

func (s *Store) readMeta(id string) (Meta, error) {
	var meta Meta
	data, err := atomicfile.Read(s.fs, s.path(id, metaFile))
	if err != nil {
		return meta, fmt.Errorf("read %s: %w", metaFile, markUnreadable(err))
	}
	if err := seal.Check(data); err != nil {
		return meta, fmt.Errorf("read %s: %w", metaFile, err)
	}
	if err := json.Unmarshal(data, &meta); err != nil {
		return meta, fmt.Errorf("read %s: %w", metaFile, err)
	}
	if meta.Version != metaVersion {
		return meta, fmt.Errorf("read %s: the file has version %d, but this release supports version %d",
			metaFile, meta.Version, metaVersion)
	}
	if meta.ID != id {
		return meta, fmt.Errorf("read %s: the file describes another snapshot, %q", metaFile, meta.ID)
	}
	for _, file := range meta.Files {
		info, err := s.fs.Stat(s.path(id, stateDir, file.Name))
		if err != nil {
			return meta, fmt.Errorf("stat %s: %w", file.Name, markUnreadable(err))
		}
		if info.Size() != file.Size {
			return meta, fmt.Errorf("%s has %d bytes instead of %d", file.Name, info.Size(), file.Size)
		}
	}
	return meta, nil
}

func markUnreadable(err error) error {
	if oserror.IsNotExist(err) {
		return err
	}
	return fmt.Errorf("%w: %w", errUnreadable, err)
}

func (s *Store) isRemoved(id string) bool {
	_, err := s.fs.Stat(s.path(id))
	return oserror.IsNotExist(err)
}

func (s *Store) isObsolete(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.obsolete[id]
}

// Open returns a snapshot as a stream of exactly the size given in its metadata. The snapshot is
// not removed until the stream is closed.
func (s *Store) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	s.mu.Lock()
	s.inUse[id]++
	s.mu.Unlock()
	meta, err := s.readMeta(id)
	if err != nil {
		s.release(id)
		time.Sleep(missingDelay)
		return nil, nil, fmt.Errorf("open snapshot %s: %w", id, err)
	}
	raftMeta, err := meta.raftMeta()
	if err != nil {
		s.release(id)
		return nil, nil, err
	}
	return raftMeta, &reader{store: s, meta: meta}, nil
}

// release drops a reader's reference, and removes an obsolete snapshot with the last one.
func (s *Store) release(id string) {
	s.mu.Lock()
	s.inUse[id]--
	remove := s.inUse[id] == 0 && s.obsolete[id]
	if s.inUse[id] == 0 {
		delete(s.inUse, id)
	}
	s.mu.Unlock()
	if remove {
		s.remove(id)
	}
}

// reap removes the snapshots older than the two newest intact ones. One that is being read is
// removed when its last reader closes.
func (s *Store) reap() error {
	metas, err := s.metas()
	if err != nil {
		return err
	}
	if len(metas) < retained {
		return nil
	}
	names, err := s.names()
	if err != nil {
		return err
	}
	oldest := metas[retained-1].ID
	for _, id := range names { // including corrupt ones
		if id >= oldest {
			continue
		}
		s.mu.Lock()
		s.obsolete[id] = true
		busy := s.inUse[id] > 0
		s.mu.Unlock()
		if !busy {
			s.remove(id)
		}
	}
	return nil
}

// remove deletes a snapshot. It renames it first, so that a crash leaves a temporary directory and
// never a partial snapshot.
func (s *Store) remove(id string) {
	trash := s.path(temporaryPrefix + id)
	err := s.fs.Rename(s.path(id), trash)
	if err == nil {
		err = errors.Join(atomicfile.SyncDir(s.fs, s.dir), s.fs.RemoveAll(trash))
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		s.logger.Warn("cannot remove an old snapshot", "id", id, "error", err)
		return
	}
	s.mu.Lock()
	delete(s.obsolete, id)
	delete(s.known, id)
	delete(s.corrupt, id)
	s.mu.Unlock()
}

// Inspect checks the meta file and the file sizes of every snapshot and calls report for each
// problem. It returns the index of the newest intact snapshot.
func (s *Store) Inspect(report func(problem string)) (newest uint64, err error) {
	names, err := s.names()
	if err != nil {
		return 0, err
	}
	for _, name := range names {
		meta, err := s.readMeta(name)
		if err != nil {
			report(fmt.Sprintf("snapshot %s: %v", name, err))
			continue
		}
		newest = max(newest, meta.Index)
	}
	return newest, nil
}
