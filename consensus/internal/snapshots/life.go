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

// firstFound returns what was found when a snapshot was looked at first: raft must
// find the snapshot that the machine was made of, and no other, however the disk
// reads the next time.
func (s *Store) firstFound(id string) (meta Meta, known, passed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	meta, known = s.known[id]
	return meta, known, s.passed[id] != nil
}

// PassOver leaves a snapshot out from now on. It stays where it is, and the next
// start tries it again, until there are enough whole ones that are newer.
func (s *Store) PassOver(id string, why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.passed[id] = why
}

// Damaged returns what was found in the snapshots that are passed over, by folder.
func (s *Store) Damaged() map[string]error {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := map[string]error{}
	for id, why := range s.passed {
		out[s.path(id)] = why
	}
	return out
}

// verifyState looks at a checkpoint that should have been taken at an index.
func (s *Store) verifyState(dir string, index uint64, whole bool) error {
	if s.Verify == nil {
		return nil
	}
	applied, err := s.Verify(dir, whole)
	if err == nil && applied != index {
		err = fmt.Errorf("checkpoint %s contains entry %d, and should contain %d", dir, applied, index)
	}
	return err
}

// check looks at each byte of a snapshot before it is sent. One that is wrong is
// passed over from then on, because no peer could use it, and another is made.
// One that cannot be read for now is tried again.
func (s *Store) check(meta Meta) error {
	err := s.verifyState(s.path(meta.ID, stateFolder), meta.MachineIndex, true)
	if err == nil {
		return nil
	}
	err = fmt.Errorf("send snapshot %s: %w", meta.ID, err)
	if cause := syscall.Errno(0); errors.As(err, &cause) {
		return err
	}
	s.PassOver(meta.ID, err)
	s.logger.Error("a snapshot cannot be sent, because it is damaged", "id", meta.ID, "error", err)
	select {
	case s.spoilt <- struct{}{}:
	default:
	}
	return err
}

func (s *Store) readMeta(id string) (Meta, error) {
	var meta Meta
	data, err := seal.Read(s.fs, s.path(id, metaFile))
	if err != nil {
		return meta, fmt.Errorf("read %s: %w", metaFile, unread(err))
	}
	if err := seal.Check(data); err != nil {
		return meta, fmt.Errorf("read %s: %w", metaFile, err)
	}
	if err := json.Unmarshal(data, &meta); err != nil {
		return meta, fmt.Errorf("read %s: %w", metaFile, err)
	}
	if meta.Version != metaVersion {
		return meta, fmt.Errorf("read %s: it has version %d, this program knows version %d", metaFile, meta.Version, metaVersion)
	}
	if meta.ID != id {
		return meta, fmt.Errorf("read %s: it tells of snapshot %q", metaFile, meta.ID)
	}
	for _, file := range meta.Files {
		info, err := s.fs.Stat(s.path(id, stateFolder, file.Name))
		if err != nil {
			return meta, fmt.Errorf("look for %s: %w", file.Name, unread(err))
		}
		if info.Size() != file.Size {
			return meta, fmt.Errorf("%s has %d bytes instead of %d", file.Name, info.Size(), file.Size)
		}
	}
	return meta, nil
}

func unread(err error) error {
	if oserror.IsNotExist(err) {
		return err
	}
	return fmt.Errorf("%w: %w", errUnread, err)
}

func (s *Store) gone(id string) bool {
	_, err := s.fs.Stat(s.path(id))
	return oserror.IsNotExist(err)
}

func (s *Store) isDoomed(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.doomed[id]
}

// Open returns a snapshot as a stream of exactly the size that its meta tells.
// The snapshot stays until the stream is closed.
func (s *Store) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	s.mu.Lock()
	s.inUse[id]++
	s.mu.Unlock()
	meta, err := s.readMeta(id)
	if err != nil {
		s.release(id)
		time.Sleep(missingPause)
		return nil, nil, fmt.Errorf("open snapshot %s: %w", id, err)
	}
	described, err := meta.describe()
	if err != nil {
		s.release(id)
		return nil, nil, err
	}
	return described, &reader{store: s, meta: meta}, nil
}

// release ends a reader's use of a snapshot, and removes the snapshot when it
// only waited for that.
func (s *Store) release(id string) {
	s.mu.Lock()
	s.inUse[id]--
	remove := s.inUse[id] == 0 && s.doomed[id]
	if s.inUse[id] == 0 {
		delete(s.inUse, id)
	}
	s.mu.Unlock()
	if remove {
		s.remove(id)
	}
}

// reap removes all but the newest snapshots.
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
	for _, id := range names { // whole or not
		if id >= oldest {
			continue
		}
		s.mu.Lock()
		s.doomed[id] = true
		busy := s.inUse[id] > 0
		s.mu.Unlock()
		if !busy {
			s.remove(id)
		}
	}
	return nil
}

// remove deletes a doomed snapshot. Its name goes first, so that a crash
// leaves a temporary folder and never half a snapshot.
func (s *Store) remove(id string) {
	grave := s.path(temporaryPrefix + id)
	err := s.fs.Rename(s.path(id), grave)
	if err == nil {
		err = errors.Join(atomicfile.SyncDir(s.fs, s.dir), s.fs.RemoveAll(grave))
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		s.logger.Warn("cannot remove an old snapshot", "id", id, "error", err)
		return
	}
	s.mu.Lock()
	delete(s.doomed, id)
	delete(s.known, id)
	delete(s.passed, id)
	s.mu.Unlock()
}
