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

// madeMost is how many new pins are remembered for who lists pins; they take 20 MB.
const madeMost = 1 << 17

// PinList lists the pins of Kubo's pinner for a collection of garbage: first all, and then those
// that were made since. The pinner's own list has all of them in memory, 200 bytes each, and lets
// nobody pin while it reads them. A store has one list at a time, which one goroutine uses.
//
// A pin that is made or made anew while a list is read may be left for the next time. So what
// was listed, all times together, has every pin once a time falls where nobody pins.
type PinList struct {
	store *Store
	most  int // see madeMost

	// Under the lock of store.pinned.
	made  []string // entries of the indexes that were written since the last time
	whole bool     // these are all; else all pins are listed the next time
}

// ListPins begins a list, which must be closed.
func (g *Store) ListPins() *PinList {
	l := &PinList{store: g, most: madeMost}
	g.pinned.mu.Lock()
	defer g.pinned.mu.Unlock()
	g.pinned.list = l
	return l
}

// Close ends the list.
func (l *PinList) Close() {
	l.store.pinned.mu.Lock()
	defer l.store.pinned.mu.Unlock()
	if l.store.pinned.list == l {
		l.store.pinned.list = nil
	}
}

// written tells the list, if there is one, of an entry of an index. That comes after the entry was
// written, for a list that begins in between must find it on the disk.
func (p *pinned) written(entry string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch l := p.list; {
	case l == nil || !l.whole:
	case len(l.made) < l.most:
		l.made = append(l.made, entry)
	default:
		l.made, l.whole = nil, false
	}
}

// Next calls each with the pins that were not listed yet, and perhaps with others again, until it
// returns false. After that, or after an error, the list is of no more use.
func (l *PinList) Next(ctx context.Context, each func(c cid.Cid, recursive bool) bool) error {
	l.store.pinned.mu.Lock()
	made, whole := l.made, l.whole
	l.made, l.whole = nil, true
	l.store.pinned.mu.Unlock()
	entries := l.store.allPins
	if whole {
		entries = func(ctx context.Context, yield func(string) error) error { return l.store.standing(ctx, made, yield) }
	}
	enough := errors.New("enough")
	err := entries(ctx, func(entry string) error {
		c, err := pinOf(entry)
		if err == nil && !each(c, strings.HasPrefix(entry, recursiveIndex)) {
			return enough
		}
		return errors.Join(err, ctx.Err())
	})
	if errors.Is(err, enough) {
		return nil
	}
	return errors.Join(err, ctx.Err()) // a query that is cut short does not say so
}

// allPins goes through the entries of both indexes.
func (g *Store) allPins(ctx context.Context, yield func(entry string) error) error {
	for _, index := range pinIndexes {
		entries, err := g.Datastore.Query(ctx, query.Query{Prefix: index, KeysOnly: true})
		if err != nil {
			return err
		}
		for err == nil {
			next, more := entries.NextSync()
			if !more {
				break
			}
			if err = next.Error; err == nil {
				err = yield(next.Key)
			}
		}
		if err := errors.Join(err, entries.Close()); err != nil {
			return err
		}
	}
	return nil
}

// standing goes through those of some entries that are there by now.
func (g *Store) standing(ctx context.Context, entries []string, yield func(entry string) error) error {
	for _, entry := range entries {
		has, err := g.Datastore.Has(ctx, ds.RawKey(entry))
		if err == nil && has {
			err = yield(entry)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// pinOf is the CID that an entry of an index is about.
func pinOf(entry string) (cid.Cid, error) {
	_, data, err := multibase.Decode(path.Base(path.Dir(entry)))
	c := cid.Undef
	if err == nil {
		c, err = cid.Cast(data)
	}
	if err != nil {
		return cid.Undef, fmt.Errorf("entry %s of the pinner's index: %w", entry, err)
	}
	return c, nil
}
