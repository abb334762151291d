package state

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/pebbledb"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// reader implements the read methods of Pinset. Each call sees a consistent state.
type reader struct {
	databases     *databases
	filterBuilder *filterBuilder
	sortLimit     int // maxSortKeys, except in tests
}

// DiskBytes returns the size of the database on disk, or 0 if the pinset is closed.
func (r *reader) DiskBytes() uint64 {
	g, err := r.databases.acquire()
	if err != nil {
		return 0
	}
	defer r.databases.release(g)
	return pebbledb.Bytes(g.db)
}

// Get returns the pin of a CID and whether it exists.
func (r *reader) Get(c cid.Cid) (api.Pin, bool, error) {
	g, err := r.databases.acquire()
	if err != nil {
		return api.Pin{}, false, err
	}
	defer r.databases.release(g)
	g.mu.RLock()
	value, recent := g.recent.get(c.KeyString())
	g.mu.RUnlock()
	if recent && value != nil {
		pin, err := g.decodePin(c, value)
		return pin, err == nil, err
	}
	if recent || g.filter.absent(c.KeyString()) {
		return api.Pin{}, false, nil
	}
	value, closer, err := g.db.Get(layout.PinKey(c.Bytes()))
	if errors.Is(err, pebble.ErrNotFound) {
		r.filterBuilder.recordMisses(g, 1)
		return api.Pin{}, false, nil
	}
	if err != nil {
		return api.Pin{}, false, fmt.Errorf("read pin %s: %w", c, err)
	}
	pin, err := g.decodePin(c, value)
	return pin, err == nil, errors.Join(err, closer.Close())
}

func (g *generation) decodePin(c cid.Cid, value []byte) (api.Pin, error) {
	stored := &statepb.Pin{}
	if err := stored.UnmarshalVTUnsafe(value); err != nil {
		return api.Pin{}, fmt.Errorf("decode pin %s: %w", c, err)
	}
	return layout.PinFromProto(c, stored, *g.peers.Load())
}

// Expired calls each with the pins that have expired at now, earliest first, until it returns
// false. It reads a snapshot in constant memory.
func (r *reader) Expired(now time.Time, each func(api.Pin) (more bool)) error {
	g, err := r.databases.acquire()
	if err != nil {
		return err
	}
	defer r.databases.release(g)
	snapshot := g.db.NewSnapshot()
	defer snapshot.Close()
	stop := errors.New("enough")
	err = layout.Scan(snapshot, []byte{layout.PrefixExpiry}, func(key, _ []byte) error {
		if len(key) < 9 {
			return fmt.Errorf("expiry key %x is too short", key)
		}
		if layout.ExpirySeconds(key) > now.Unix() {
			return stop
		}
		c, err := cid.Cast(key[9:])
		if err != nil {
			return fmt.Errorf("expiry key %x: %w", key, err)
		}
		value, found, err := layout.Get(snapshot, layout.PinKey(c.Bytes()))
		if err != nil {
			return err
		}
		if !found {
			return fmt.Errorf("the expiry index refers to %s, which is not pinned", c)
		}
		pin, err := g.decodePin(c, value)
		if err == nil && !each(pin) {
			return stop
		}
		return err
	})
	if err != nil && !errors.Is(err, stop) {
		return fmt.Errorf("list expired pins: %w", err)
	}
	return nil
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
	g.mu.RLock()
	published := g.meta.Applied
	g.mu.RUnlock()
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
