package pack

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	ds "github.com/ipfs/go-datastore"
)

// kindBatch is the number of index entries that are rewritten while writers wait.
const kindBatch = 256

// completeKinds adds the kind to the index entries of a pack's sections, and reports whether any section
// has an entry. It works backwards, so if the first entry has its kind then all have, even after a crash.
// A pack that needs no change thus costs one lookup.
func (s *Store) completeKinds(ctx context.Context, sections []verified) (indexed bool, _ error) {
	for i, b := range sections {
		if k, live, err := s.indexedKind(b); err != nil || live && k != kindUnknown {
			return live, err
		} else if !live {
			continue
		}
		for end := len(sections); end > i; end -= kindBatch {
			if err := errors.Join(s.writeKinds(sections[max(i, end-kindBatch):end]), context.Cause(ctx)); err != nil {
				return true, err
			}
		}
		return true, nil
	}
	return false, nil
}

// indexedKind returns the kind in the index entry that refers to a section, if there is one.
func (s *Store) indexedKind(b verified) (_ kind, live bool, _ error) {
	now, err := s.findIndexed(b.key)
	if errors.Is(err, ds.ErrNotFound) { // the entry may remain, if its disk has left
		if !s.exists(b.at.file) {
			return kindUnknown, false, errNoPack(b.at.file)
		}
		return kindUnknown, false, nil
	}
	return now.kind, err == nil && now.samePlace(b.at), err
}

func (s *Store) writeKinds(sections []verified) error {
	// These lookups fill the cache, so that those under the lock do not wait for the disk.
	sections = slices.DeleteFunc(slices.Clone(sections), func(b verified) bool {
		k, live, err := s.indexedKind(b)
		return err == nil && (!live || k != kindUnknown)
	})
	s.locationMu.Lock()
	defer s.locationMu.Unlock()
	batch := s.index.NewBatch()
	defer batch.Close()
	for _, b := range sections {
		_, live, err := s.indexedKind(b)
		if live {
			err = batch.Set(indexKey(b.key), b.at.encode(), nil)
		}
		if err != nil {
			return err
		}
	}
	if err := batch.Commit(pebble.NoSync); err != nil {
		return fmt.Errorf("write pack index: %w", err)
	}
	return nil
}
