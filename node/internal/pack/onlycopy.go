package pack

import (
	"errors"
	"os"

	"github.com/cockroachdb/pebble/v2"
	ds "github.com/ipfs/go-datastore"
)

var errOnlyCopy = errors.New("it has blocks whose other copies were lost with their disk")

// reindexOnlyCopies points the index to a pack for each of its intact blocks whose indexed copy is in an
// absent file, and returns errOnlyCopy if there was one. The pack has such blocks if they were moved, or
// fetched again while its disk was away.
func (s *Store) reindexOnlyCopies(number uint64) error {
	found := false
	_, err := s.scanFile(number, func(key ds.Key, at location) error {
		if lost, err := s.isLost(key); !lost {
			return err
		}
		if data, err := s.read(at); err != nil || Verify(key, data) != nil {
			return err // a failed read keeps the pack, and a corrupt copy does not
		}
		s.locationMu.Lock()
		defer s.locationMu.Unlock()
		if lost, err := s.isLost(key); !lost { // it was deleted or written meanwhile
			return err
		}
		found = true
		return s.index.Set(indexKey(key), at.encode(), pebble.NoSync)
	})
	if found {
		s.disks.NoteReturnedBlocks()
		return errOnlyCopy
	}
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}

// isLost reports whether the index has a block, but in an absent file.
func (s *Store) isLost(key ds.Key) (bool, error) {
	if _, err := s.findIndexed(key); !errors.Is(err, ds.ErrNotFound) {
		return false, err
	}
	return s.hasKey(indexKey(key))
}
