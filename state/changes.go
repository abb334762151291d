package state

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// writeChanges appends the CIDs that this entry changed to the change feed.
func (t *tx) writeChanges() error {
	changed := t.pins.changes
	if len(changed) == 0 {
		return nil
	}
	changes := &statepb.Changes{Cids: make([][]byte, len(changed))}
	for i, s := range changed {
		changes.Cids[i] = s.cidBytes()
	}
	if err := t.batch.Set(layout.LogKey(layout.PrefixChange, t.index), marshal(changes), nil); err != nil {
		return err
	}
	t.meta.Changes += uint64(len(changed))
	t.meta.ChangeIndexes++
	return t.trimChanges()
}

// trimChanges drops the oldest entries of the change feed if it exceeds its limits. The current
// entry is always kept.
func (t *tx) trimChanges() error {
	by := func(slack uint64) bool {
		return t.meta.Changes > t.limits.changes+slack*t.limits.changes/trimSlack ||
			t.meta.ChangeIndexes > t.limits.indexes+slack*t.limits.indexes/trimSlack
	}
	if !by(1) {
		return nil
	}
	return trim(t.g.db, t.batch, layout.PrefixChange, t.meta.ChangeFloor, func(index uint64, value []byte) (bool, error) {
		if !by(0) {
			return false, nil
		}
		changes := &statepb.Changes{}
		if err := changes.UnmarshalVTUnsafe(value); err != nil {
			return false, err
		}
		t.meta.Changes -= uint64(len(changes.Cids))
		t.meta.ChangeIndexes--
		t.meta.ChangeFloor = index
		return true, nil
	})
}

// Changes returns the changes after the log index since, in order, with each CID at most once per
// index. It returns false if the feed no longer covers since or has not reached it. The caller must
// then read Applied, rescan the pinset and continue from that index.
func (r *reader) Changes(since uint64) ([]api.Change, bool) {
	out, err := r.SomeChanges(since, math.MaxInt)
	return out, err == nil
}

// SomeChanges is like Changes but stops at the end of the log entry that brings the result to
// enough changes. Continue from the index of the last change. It fails with code gone if the feed
// no longer covers since, and with unavailable if the pinset has not reached it.
func (r *reader) SomeChanges(since uint64, enough int) ([]api.Change, error) {
	g, err := r.databases.acquire()
	if err != nil {
		return nil, err
	}
	defer r.databases.release(g)
	// Return only published entries. An entry reaches the database just before GetMany sees it, so a
	// caller that learned of it earlier would read the old pin and never read it again.
	published := g.cached().meta.Applied
	snapshot := g.db.NewSnapshot()
	defer snapshot.Close()
	meta, err := layout.LoadMeta(snapshot)
	switch {
	case err != nil:
		return nil, err
	case since < meta.ChangeFloor:
		return nil, api.Errorf(api.CodeGone, "changes after index %d are no longer kept; "+
			"list the pinset, then follow the changes after index %d", since, published)
	case since > published:
		return nil, api.Errorf(api.CodeUnavailable, "this peer has not reached index %d yet, it is at %d; "+
			"retry later or use another peer", since, published)
	}
	it, err := snapshot.NewIter(&pebble.IterOptions{
		LowerBound: layout.LogKey(layout.PrefixChange, since+1), UpperBound: layout.LogKey(layout.PrefixChange, published+1)})
	if err != nil {
		return nil, fmt.Errorf("read changes: %w", err)
	}
	var out []api.Change
	for ok := it.First(); ok && err == nil && len(out) < enough; ok = it.Next() {
		out, err = appendChanges(out, it)
	}
	if err := errors.Join(err, it.Error(), it.Close()); err != nil {
		return nil, fmt.Errorf("read changes: %w", err)
	}
	return out, nil
}

func appendChanges(out []api.Change, it *pebble.Iterator) ([]api.Change, error) {
	value, err := it.ValueAndErr()
	if err != nil {
		return nil, err
	}
	changes := &statepb.Changes{}
	if err := changes.UnmarshalVTUnsafe(value); err != nil {
		return nil, fmt.Errorf("decode changes: %w", err)
	}
	index := binary.BigEndian.Uint64(it.Key()[1:])
	for _, data := range changes.Cids {
		c, err := cid.Cast(data)
		if err != nil {
			return nil, fmt.Errorf("decode changes: %w", err)
		}
		out = append(out, api.Change{Index: index, Cid: api.NewCid(c)})
	}
	return out, nil
}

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
	it, err := layout.NewPrefixIter(db, []byte{layout.PrefixChange})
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
