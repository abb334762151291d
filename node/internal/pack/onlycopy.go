package pack

import (
	"context"
	"errors"
	"os"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

var errOnlyCopy = errors.New("it has blocks whose other copies were lost with their disk")

// FindOnlyCopies makes lost blocks readable again if a pack still has an older copy. It reads only the
// packs with garbage.
func (s *Store) FindOnlyCopies(ctx context.Context) error {
	unlock, err := s.lockCompaction(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	packs, seen, err := s.survey(ctx, func(uint64, *diskset.Volume) bool { return true })
	if err != nil {
		return err
	}
	if !seen.anyLost {
		return s.clearForgotten(seen)
	}
	for _, u := range packs {
		if u.size-u.used > int64(len(header)) && ctx.Err() == nil {
			_ = s.reindexOnlyCopies(u.file) // release tries an unreadable pack again before it removes it
		}
	}
	return context.Cause(ctx)
}

// FindOnlyCopiesOnce is FindOnlyCopies, unless it has completed since packs were last forgotten or added, also
// before a restart. losses is diskset.Set.Losses at a moment when all missing packs were forgotten.
func (s *Store) FindOnlyCopiesOnce(ctx context.Context, losses uint64) error {
	if due, err := s.advanceSearch(searchBegun, searchDue, searchBegun); !due {
		return err
	}
	if err := s.FindOnlyCopies(ctx); err != nil {
		return err
	}
	if losses != s.disks.Losses() || len(s.uncheckedVolumes()) > 0 { // it may have skipped a disk
		return nil
	}
	_, err := s.advanceSearch(searchDone, searchBegun)
	return err
}

// advanceSearch sets forgottenKey to next if it has one of the values from, and reports whether it did.
func (s *Store) advanceSearch(next string, from ...string) (bool, error) {
	s.catalogMu.Lock()
	defer s.catalogMu.Unlock()
	now, found, err := s.readKey([]byte(forgottenKey))
	if !found || !slices.Contains(from, string(now)) {
		return false, err
	}
	err = s.index.Set([]byte(forgottenKey), []byte(next), pebble.NoSync)
	return err == nil, err
}

// TakeFoundCopies reports whether an older copy of a lost block was indexed since its last call.
func (s *Store) TakeFoundCopies() bool { return s.foundCopies.Swap(false) }

// reindexOnlyCopies points the index to a pack for each of its intact blocks whose indexed copy is in an
// absent file. The pack has such blocks if they were moved, or fetched again while its disk was away. It
// returns errOnlyCopy if the index then has any block in the pack, which an earlier call may have found.
func (s *Store) reindexOnlyCopies(number uint64) error {
	found, needed := false, false
	_, err := s.scanFile(number, func(key ds.Key, at location) error {
		if now, err := s.findIndexed(key); err == nil {
			needed = needed || now.file == number
			return nil
		} else if !errors.Is(err, ds.ErrNotFound) {
			return err
		}
		if lost, err := s.IsLost(key); !lost {
			return err
		}
		if data, err := s.read(at); err != nil || Verify(key, data) != nil {
			return err // a failed read keeps the pack, and a corrupt copy does not
		}
		s.locationMu.Lock()
		defer s.locationMu.Unlock()
		if lost, err := s.IsLost(key); !lost { // it was deleted or written meanwhile
			return err
		}
		found = true
		return s.index.Set(indexKey(key), at.encode(), pebble.NoSync)
	})
	if found {
		s.foundCopies.Store(true)
		s.disks.NoteReturnedBlocks()
	}
	if found || needed {
		return errOnlyCopy
	}
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}

// IsLost reports whether the index has a block, but in an absent file.
func (s *Store) IsLost(key ds.Key) (bool, error) {
	if _, err := s.findIndexed(key); !errors.Is(err, ds.ErrNotFound) {
		return false, err
	}
	return s.hasKey(indexKey(key))
}

// UnindexedDisks returns the paths of the absent disks that may have blocks which IsLost does not know.
func (s *Store) UnindexedDisks() []string {
	s.mu.RLock()
	anyUnparsed := len(s.unparsed) > 0
	s.mu.RUnlock()
	return s.disks.AbsentIf(func(id string) bool {
		indexed, _ := s.hasKey([]byte(diskPrefix + id)) // false after an error
		return !indexed || anyUnparsed
	})
}
