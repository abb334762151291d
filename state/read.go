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

// reader looks pins up and lists them, each time as they are at one moment.
type reader struct {
	databases *databases
	surveyor  *surveyor
	narrow    int // narrowKeys, but in tests
}

// DiskBytes is what the database takes on the disk; 0 when the pinset is closed.
func (r *reader) DiskBytes() uint64 {
	g, err := r.databases.acquire()
	if err != nil {
		return 0
	}
	defer r.databases.release(g)
	return pebbledb.Bytes(g.db)
}

// Get returns the pin of a CID, if there is one.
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
	if recent || g.present.lacks(c.KeyString()) {
		return api.Pin{}, false, nil
	}
	value, closer, err := g.db.Get(layout.PinKey(c.Bytes()))
	if errors.Is(err, pebble.ErrNotFound) {
		r.surveyor.lookedUp(g, 1)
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

// Expired calls each with the pins whose time is over, the earliest first, until it says
// that that is enough. They are those of one moment; memory is constant.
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
			return fmt.Errorf("index by expiry names %s, which does not exist", c)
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

// Changes returns what changed after an index, in order, each CID once per
// index. False means that the feed cannot tell: it does not reach back so far,
// or the pinset was not there yet; read Applied, compare the whole pinset, and
// go on from that index.
func (r *reader) Changes(since uint64) ([]api.Change, bool) {
	out, err := r.SomeChanges(since, math.MaxInt)
	return out, err == nil
}

// SomeChanges is Changes that reads no further log entry once it has as many
// changes as asked for: the index of the last is where to go on. Errors: gone,
// when the feed does not reach back so far; unavailable, when the pinset has
// not come so far yet.
func (r *reader) SomeChanges(since uint64, enough int) ([]api.Change, error) {
	g, err := r.databases.acquire()
	if err != nil {
		return nil, err
	}
	defer r.databases.release(g)
	// An entry is in the database a moment before GetMany has it. Whoever was told of
	// it by then would read what it changed as that was, and never look again.
	g.mu.RLock()
	shown := g.meta.Applied
	g.mu.RUnlock()
	snapshot := g.db.NewSnapshot()
	defer snapshot.Close()
	meta, err := layout.LoadMeta(snapshot)
	switch {
	case err != nil:
		return nil, err
	case since < meta.ChangeFloor:
		return nil, api.Errorf(api.CodeGone, "the changes after index %d are not kept any more; list the pinset, and go on with the changes after index %d", since, shown)
	case since > shown:
		return nil, api.Errorf(api.CodeUnavailable, "the pinset of this peer has not reached index %d yet, it is at %d; try again later or ask another peer", since, shown)
	}
	it, err := snapshot.NewIter(&pebble.IterOptions{
		LowerBound: layout.LogKey(layout.PrefixChange, since+1), UpperBound: layout.LogKey(layout.PrefixChange, shown+1)})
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
