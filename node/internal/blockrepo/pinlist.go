package blockrepo

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/ipfs/boxo/datastore/dshelp"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	"github.com/multiformats/go-multibase"
)

// maxAddedPins limits the new pins that a PinList tracks, to about 20 MB.
const maxAddedPins = 1 << 17

// UnbackedPrefix holds a record for each cluster pin that has no Kubo pin of its own.
const UnbackedPrefix = "/holdfast/lent"

// rootIndexes are the datastore prefixes whose entries are GC roots.
var rootIndexes = []string{recursiveIndex, directIndex, UnbackedPrefix}

// ListedPin is a pin of Kubo, or one under UnbackedPrefix.
type ListedPin struct {
	Cid       cid.Cid
	Recursive bool // of Kubo's pin
	Unbacked  bool
	Record    []byte // of an unbacked pin
}

// PinList lists the pins for GC: all of them at first, and then those added since the previous
// listing. The pinner's own listing holds all pins in memory, at 200 bytes each, and blocks pinning
// meanwhile. A store has one list at a time, used by one goroutine.
//
// A pin added during a listing may appear only in the next one. The listings together cover every
// pin once one of them has run without concurrent pinning.
type PinList struct {
	store *Store
	limit int // maxAddedPins, except in tests

	// Guarded by store.pinFilter.mu.
	added       []string // index entries written since the last listing
	incremental bool     // added has every new pin; otherwise the next listing is a full one
}

// ListPins returns a PinList, which yields the pins and tracks new ones. The caller must close it.
func (s *Store) ListPins() *PinList {
	l := &PinList{store: s, limit: maxAddedPins}
	s.pinFilter.mu.Lock()
	defer s.pinFilter.mu.Unlock()
	s.pinFilter.list = l
	return l
}

// Close stops tracking new pins.
func (l *PinList) Close() {
	l.store.pinFilter.mu.Lock()
	defer l.store.pinFilter.mu.Unlock()
	if l.store.pinFilter.list == l {
		l.store.pinFilter.list = nil
	}
}

// notifyList passes an index entry to the active list, if any. Call it after the entry is written,
// so that a listing that starts in between finds it on disk.
func (p *pinFilter) notifyList(entry string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch l := p.list; {
	case l == nil || !l.incremental:
	case len(l.added) < l.limit:
		l.added = append(l.added, entry)
	default:
		l.added, l.incremental = nil, false
	}
}

// Next calls each for the pins not listed yet, and possibly for others, until each returns false.
// After that, or after an error, the next call repeats the listing.
func (l *PinList) Next(ctx context.Context, each func(ListedPin) bool) error {
	l.store.pinFilter.mu.Lock()
	added, incremental := l.added, l.incremental
	l.added, l.incremental = nil, true
	l.store.pinFilter.mu.Unlock()
	entries := l.store.allPins
	if incremental {
		entries = func(ctx context.Context, yield func(query.Entry) error) error {
			return l.store.existingPins(ctx, added, yield)
		}
	}
	errStop := errors.New("enough")
	err := entries(ctx, func(entry query.Entry) error {
		pin, err := listedPin(entry)
		if err == nil && !each(pin) {
			return errStop
		}
		return errors.Join(err, ctx.Err())
	})
	if err = errors.Join(err, ctx.Err()); err != nil { // cancellation ends a query without an error
		l.store.pinFilter.mu.Lock()
		l.added, l.incremental = append(added, l.added...), incremental && l.incremental
		l.store.pinFilter.mu.Unlock()
	}
	if errors.Is(err, errStop) {
		return nil
	}
	return err
}

func (s *Store) allPins(ctx context.Context, yield func(query.Entry) error) error {
	for _, index := range rootIndexes {
		for entry, err := range Scan(ctx, s.Datastore, query.Query{Prefix: index, KeysOnly: index != UnbackedPrefix}) {
			if err == nil {
				err = yield(entry)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// existingPins yields those of the given keys that are still in the datastore.
func (s *Store) existingPins(ctx context.Context, keys []string, yield func(query.Entry) error) error {
	for _, key := range keys {
		value, err := s.Datastore.Get(ctx, ds.RawKey(key))
		if errors.Is(err, ds.ErrNotFound) {
			err = ctx.Err()
		} else if err == nil {
			err = yield(query.Entry{Key: key, Value: value})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func listedPin(entry query.Entry) (ListedPin, error) {
	name, unbacked := strings.CutPrefix(entry.Key, UnbackedPrefix)
	if !unbacked {
		c, err := pinCid(entry.Key)
		return ListedPin{Cid: c, Recursive: strings.HasPrefix(entry.Key, recursiveIndex)}, err
	}
	pin := ListedPin{Unbacked: true, Record: entry.Value}
	data, err := dshelp.BinaryFromDsKey(ds.RawKey(name))
	if err == nil {
		pin.Cid, err = cid.Cast(data)
	}
	if err != nil {
		return ListedPin{}, fmt.Errorf("decode pin record %s: %w", entry.Key, err)
	}
	return pin, nil
}

func pinCid(entry string) (cid.Cid, error) {
	_, data, err := multibase.Decode(path.Base(path.Dir(entry)))
	c := cid.Undef
	if err == nil {
		c, err = cid.Cast(data)
	}
	if err != nil {
		return cid.Undef, fmt.Errorf("decode pin index entry %s: %w", entry, err)
	}
	return c, nil
}
