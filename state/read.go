package state

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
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
// false. It reads a snapshot in constant memory. It skips pins with claim records; see ExpiredClaims.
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
			return fmt.Errorf("parse the CID in expiry index key %x: %w", key, err)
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

// GetMany reads the pin of cids[i] into pins[i]. The pin of a CID that is not pinned has revision
// 0. Recently changed pins come from memory and the rest from one iterator in key order, which is
// much faster than calling Get for each.
//
// GetMany sees every Apply that has returned. During an Apply, Get may see newer values than GetMany.
func (r *reader) GetMany(cids []cid.Cid, pins []api.Pin) error {
	g, err := r.databases.acquire()
	if err != nil {
		return err
	}
	defer r.databases.release(g)
	clear(pins)
	rest, err := g.getRecent(cids, pins)
	if err == nil && len(rest) > 0 {
		var missed int
		missed, err = g.getStored(cids, pins, rest)
		r.filterBuilder.recordMisses(g, missed)
	}
	if err != nil {
		return fmt.Errorf("read pins: %w", err)
	}
	return nil
}

// pinLookup is a database key and the position of its pin in the result.
type pinLookup struct {
	key []byte
	pos int
}

// getRecent fills in the cached pins and returns the lookups that need the database.
func (g *generation) getRecent(cids []cid.Cid, pins []api.Pin) (rest []pinLookup, err error) {
	values := make([][]byte, len(cids))
	var uncached []int
	g.mu.RLock()
	for i, c := range cids {
		value, known := g.recent.get(c.KeyString())
		if !known {
			uncached = append(uncached, i)
		}
		values[i] = value
	}
	g.mu.RUnlock()
	g.filter.mu.RLock()
	for _, i := range uncached {
		if g.filter.set.May(cids[i].KeyString()) {
			rest = append(rest, pinLookup{key: layout.PinKey(cids[i].Bytes()), pos: i})
		}
	}
	g.filter.mu.RUnlock()
	for i, value := range values {
		if value == nil {
			continue
		}
		if pins[i], err = g.decodePin(cids[i], value); err != nil {
			return nil, err
		}
	}
	return rest, nil
}

// getStored performs the lookups in the database and returns how many found nothing.
func (g *generation) getStored(cids []cid.Cid, pins []api.Pin, rest []pinLookup) (missed int, err error) {
	slices.SortFunc(rest, func(a, b pinLookup) int { return bytes.Compare(a.key, b.key) })
	it, err := g.newLookupIter()
	if err != nil {
		return 0, err
	}
	for _, w := range rest {
		if !it.SeekPrefixGE(w.key) || !bytes.Equal(it.Key(), w.key) {
			if err := it.Error(); err != nil { // the next seek clears the error
				return 0, errors.Join(err, it.Close())
			}
			missed++
			continue
		}
		value, err := it.ValueAndErr()
		if err == nil {
			pins[w.pos], err = g.decodePin(cids[w.pos], value)
		}
		if err != nil {
			return 0, errors.Join(err, it.Close())
		}
	}
	return missed, it.Close()
}
