package state

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// hasDiverged reports whether the change feed of next proves that next does not descend from old.
// It compares the last change of old, and returns false if the feed of next does not cover that index.
func hasDiverged(next, old *generation) (bool, error) {
	index, err := lastChange(old.db)
	if err != nil || index <= next.meta.ChangeFloor || index > next.meta.Applied {
		return false, err
	}
	before, err := changedAt(old.db, index)
	if err != nil {
		return false, err
	}
	after, err := changedAt(next.db, index)
	return err == nil && !slices.EqualFunc(before, after, bytes.Equal), err
}

// lastChange returns the last log index that changed a pin, or 0.
func lastChange(db *pebble.DB) (index uint64, err error) {
	prefix := []byte{layout.PrefixChange}
	it, err := db.NewIter(&pebble.IterOptions{LowerBound: prefix, UpperBound: layout.PrefixEnd(prefix)})
	if err != nil {
		return 0, fmt.Errorf("read the change feed: %w", err)
	}
	if it.Last() && len(it.Key()) == 9 {
		index = binary.BigEndian.Uint64(it.Key()[1:])
	}
	return index, errors.Join(it.Error(), it.Close())
}

// changedAt returns the sorted CIDs that the entry at a log index changed.
func changedAt(db *pebble.DB, index uint64) ([][]byte, error) {
	value, _, err := layout.Get(db, layout.LogKey(layout.PrefixChange, index))
	var changes statepb.Changes
	if err == nil {
		err = changes.UnmarshalVTUnsafe(value)
	}
	if err != nil {
		return nil, fmt.Errorf("read the changes of log entry %d: %w", index, err)
	}
	slices.SortFunc(changes.Cids, bytes.Compare)
	return changes.Cids, nil
}
