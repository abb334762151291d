package blockrepo

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	"github.com/multiformats/go-multibase"
)

// maxAddedPins limits the new pins that a PinList tracks, to about 20 MB.
const maxAddedPins = 1 << 17

// PinList lists Kubo's pins for GC: all of them at first, and then those added since the previous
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

// ListPins returns a PinList, which yields Kubo's pins and tracks new ones. The caller must close it.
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
// After that, or after an error, the list is invalid.
func (l *PinList) Next(ctx context.Context, each func(c cid.Cid, recursive bool) bool) error {
	l.store.pinFilter.mu.Lock()
	added, incremental := l.added, l.incremental
	l.added, l.incremental = nil, true
	l.store.pinFilter.mu.Unlock()
	entries := l.store.allPins
	if incremental {
		entries = func(ctx context.Context, yield func(string) error) error {
			return l.store.existingPins(ctx, added, yield)
		}
	}
	errStop := errors.New("enough")
	err := entries(ctx, func(entry string) error {
		c, err := pinCid(entry)
		if err == nil && !each(c, strings.HasPrefix(entry, recursiveIndex)) {
			return errStop
		}
		return errors.Join(err, ctx.Err())
	})
	if errors.Is(err, errStop) {
		return nil
	}
	return errors.Join(err, ctx.Err()) // cancellation ends a query without an error
}

func (s *Store) allPins(ctx context.Context, yield func(entry string) error) error {
	for _, index := range pinIndexes {
		for entry, err := range Scan(ctx, s.Datastore, query.Query{Prefix: index, KeysOnly: true}) {
			if err == nil {
				err = yield(entry.Key)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// existingPins yields those of the given pin index keys that are still in the datastore.
func (s *Store) existingPins(ctx context.Context, entries []string, yield func(entry string) error) error {
	for _, entry := range entries {
		has, err := s.Datastore.Has(ctx, ds.RawKey(entry))
		if err == nil && has {
			err = yield(entry)
		}
		if err != nil {
			return err
		}
	}
	return nil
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
