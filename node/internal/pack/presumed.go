package pack

import (
	"errors"
	"fmt"
	"os"

	ds "github.com/ipfs/go-datastore"
)

// AnyPresumed reports whether some packs count as complete although CheckFiles has yet to examine them.
func (s *Store) AnyPresumed() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.presumed) > 0
}

// FileLacks reports whether a block is in such a pack, and its file is absent or too short. It examines a
// complete file only once, and leaves the recording of a loss to CheckFiles.
func (s *Store) FileLacks(key ds.Key) (bool, error) {
	at, err := s.find(key)
	if errors.Is(err, ds.ErrNotFound) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	s.mu.RLock()
	f := s.sealed[at.file]
	complete := s.presumed[f.on]
	examined := complete == nil || complete[at.file]
	s.mu.RUnlock()
	if examined {
		return false, nil
	}
	info, err := f.on.FS.Stat(pathOn(f.on, at.file))
	if errors.Is(err, os.ErrNotExist) {
		return true, nil
	} else if err != nil {
		return false, fmt.Errorf("stat pack: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	complete[at.file] = info.Size() >= f.size
	return info.Size() < at.end(), nil
}
