package state

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// markChangedFor adds a pin to the change feed of a namespace, at most once per log entry.
func (t *tx) markChangedFor(s *txPin, namespace string) {
	if namespace == api.DefaultNamespace {
		s.changedForDefault = true
		return
	}
	if slices.Contains(s.changedFor, namespace) || trash.Is(namespace) {
		return
	}
	if t.feeds == nil {
		t.feeds = map[string][][]byte{}
	}
	s.changedFor = append(s.changedFor, namespace)
	t.feeds[namespace] = append(t.feeds[namespace], s.cidBytes())
}

// writeChanges appends the CIDs that this entry changed to the change feed.
func (t *tx) writeChanges() error {
	changed := t.pins.changes
	if len(changed) == 0 {
		return nil
	}
	changes := &statepb.Changes{Cids: make([][]byte, len(changed))}
	for i, s := range changed {
		changes.Cids[i] = s.cidBytes()
		if !s.changedForAll {
			changes.Shards = append(changes.Shards, uint32(i))
		}
		if !s.changedForDefault {
			changes.Foreign = append(changes.Foreign, uint32(i))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(t.feeds)) {
		changes.Namespaces = append(changes.Namespaces, []byte(name))
		if err := t.batch.Set(layout.NamespaceChangeKey(name, t.index), marshal(&statepb.Changes{Cids: t.feeds[name]}), nil); err != nil {
			return err
		}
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
	defer t.g.trimmed.limit(t.limits.changes, t.keepsTrimmed)
	return trim(t.g.db, t.batch, layout.PrefixChange, t.meta.ChangeFloor, func(index uint64, value []byte) (bool, error) {
		if !by(0) {
			return false, nil
		}
		changes := &statepb.Changes{}
		if err := changes.UnmarshalVTUnsafe(value); err != nil {
			return false, err
		}
		if err := t.keepTrimmed(api.DefaultNamespace, t.meta.ChangeFloor, index); err != nil {
			return false, err
		}
		t.meta.Changes -= uint64(len(changes.Cids))
		t.meta.ChangeIndexes--
		t.meta.ChangeFloor = index
		for _, name := range changes.Namespaces {
			if namespace := t.namespaces.edit(string(name)); namespace != nil {
				if err := t.keepTrimmed(string(name), namespace.ChangeFloor, index); err != nil {
					return false, err
				}
				namespace.ChangeFloor = index
			}
			if err := t.batch.Delete(layout.NamespaceChangeKey(string(name), index), nil); err != nil {
				return false, err
			}
		}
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

// SomeChanges is like Changes but stops after the first log entry at which the result has at least
// enough changes. Continue from the index of the last change. It fails with code gone if the feed
// no longer covers since, and with unavailable if the pinset has not reached it.
func (r *reader) SomeChanges(since uint64, enough int) ([]api.Change, error) {
	return r.NamespaceChanges("", since, enough)
}

// NamespaceChanges is like SomeChanges for the changes that one namespace sees: those of its own
// claims, and moves of its pins. An empty name selects all changes, and api.AllNamespaces all but those of shards.
//
// The default namespace skips over the changes of the others. Any other namespace reads only its own,
// and fails with gone only if one of those was dropped. Both continue in trimmedChanges.
func (r *reader) NamespaceChanges(namespace string, since uint64, enough int) ([]api.Change, error) {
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
	prefix, floor, err := feedOf(snapshot, namespace)
	if err != nil {
		return nil, err
	}
	var out []api.Change
	complete := since >= floor
	if !complete {
		out, complete = g.trimmed.between(namespace, since, min(floor, published), enough)
	}
	switch {
	case !complete:
		return nil, api.Errorf(api.CodeGone, "changes after index %d are no longer kept; "+
			"list the pinset, then follow the changes after index %d", since, published)
	case since > published:
		return nil, api.Errorf(api.CodeUnavailable, "this peer has not reached index %d yet, it is at %d; "+
			"retry later or use another peer", since, published)
	}
	it, err := snapshot.NewIter(&pebble.IterOptions{
		LowerBound: binary.BigEndian.AppendUint64(slices.Clip(prefix), max(since, min(floor, published))+1),
		UpperBound: binary.BigEndian.AppendUint64(slices.Clip(prefix), published+1)})
	if err != nil {
		return nil, fmt.Errorf("read changes: %w", err)
	}
	for ok := it.First(); ok && err == nil && len(out) < enough; ok = it.Next() {
		var value []byte
		if value, err = it.ValueAndErr(); err == nil {
			out, err = appendChanges(out, binary.BigEndian.Uint64(it.Key()[len(it.Key())-8:]), value, namespace)
		}
	}
	if err := errors.Join(err, it.Error(), it.Close()); err != nil {
		return nil, fmt.Errorf("read changes: %w", err)
	}
	return out, nil
}

// feedOf returns the key prefix of a namespace's change feed, and the index after which it is complete.
func feedOf(r pebble.Reader, namespace string) (prefix []byte, floor uint64, err error) {
	if namespace == "" || namespace == api.AllNamespaces || namespace == api.DefaultNamespace {
		meta, err := layout.LoadMeta(r)
		return []byte{layout.PrefixChange}, meta.GetChangeFloor(), err
	}
	stored, err := layout.LoadNamespace(r, namespace)
	if err == nil && stored == nil {
		err = unknownNamespace(namespace)
	}
	return layout.Scope(layout.PrefixNamespaceChange, namespace), stored.GetChangeFloor(), err
}

func appendChanges(out []api.Change, index uint64, value []byte, namespace string) ([]api.Change, error) {
	changes := &statepb.Changes{}
	if err := changes.UnmarshalVTUnsafe(value); err != nil {
		return nil, fmt.Errorf("decode changes: %w", err)
	}
	var hidden []uint32
	switch namespace {
	case api.DefaultNamespace:
		hidden = changes.Foreign
	case api.AllNamespaces:
		hidden = changes.Shards
	}
	for i, data := range changes.Cids {
		if len(hidden) > 0 && int(hidden[0]) == i {
			hidden = hidden[1:]
			continue
		}
		c, err := cid.Cast(data)
		if err != nil {
			return nil, fmt.Errorf("decode changes: %w", err)
		}
		out = append(out, api.Change{Index: index, Cid: api.NewCid(c)})
	}
	return out, nil
}

// hasDiverged reports whether next and old provably applied different logs: they changed different
// CIDs at the log index of old's last change. It returns false if next's feed lacks that index.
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

// removeFeed deletes the change feed of a namespace, so that a later one with its name starts empty.
func (t *tx) removeFeed(namespace string) error {
	delete(t.feeds, namespace)
	t.g.trimmed.reset(namespace, t.index)
	for _, s := range t.pins.changes {
		s.changedFor = slices.DeleteFunc(s.changedFor, func(name string) bool { return name == namespace })
	}
	feed := layout.Scope(layout.PrefixNamespaceChange, namespace)
	return t.batch.DeleteRange(feed, layout.PrefixEnd(feed), nil)
}
