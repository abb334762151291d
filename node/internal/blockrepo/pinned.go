package blockrepo

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"sync"

	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"

	"github.com/holdfast-ipfs/holdfast/internal/storage/bloom"
)

// The indexes by CID of Kubo's pinner: below each is a folder for every CID that is pinned, with an
// entry for each of its pins.
var pinIndexes = []string{recursiveIndex, directIndex}

const recursiveIndex, directIndex = "/pins/index/cidRindex", "/pins/index/cidDindex"

// pinned is which CIDs may have a folder in the indexes of Kubo's pinner. For each new pin it looks into
// four, which are empty as a rule, and for that each table of the database is opened. The zero value
// knows nothing.
type pinned struct {
	writing sync.RWMutex // of entries; who begins to read all of them holds it alone
	mu      sync.Mutex
	folders bloom.Set
	list    *PinList // hears of new entries; nil: nobody does
}

// pinFolder is the folder in an index that a key is, or lies in.
func pinFolder(key string) (folder string, ok bool) {
	for _, index := range pinIndexes {
		if rest, found := strings.CutPrefix(key, index+"/"); found && rest != "" {
			cid, _, _ := strings.Cut(rest, "/")
			return index + "/" + cid, true
		}
	}
	return "", false
}

// lacks says that there is nothing below a prefix.
func (p *pinned) lacks(prefix string) bool {
	folder, ok := pinFolder(prefix)
	if !ok {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.folders.May(folder)
}

// put remembers the folders of entries, which may be written until done is called.
func (p *pinned) put(entries ...string) (done func()) {
	p.writing.RLock()
	for _, entry := range entries {
		folder, _ := pinFolder(entry)
		p.add(folder)
	}
	return func() {
		defer p.writing.RUnlock()
		for _, entry := range entries {
			p.written(entry)
		}
	}
}

func (p *pinned) add(folder string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.folders.Add(folder)
}

func (p *pinned) forget() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.folders.Forget()
}

// KnowPins reads which CIDs are pinned, so that nobody is looked for in vain. It may be called again,
// as what was unpinned is remembered until then. Without it, and after an error, all is read from the disk.
func (g *Store) KnowPins(ctx context.Context) error {
	if !g.oneLog { // other stores do not say as of when they answer
		return nil
	}
	entries, err := g.beginPins(ctx)
	for _, some := range entries {
		for err == nil {
			next, more := some.NextSync()
			if !more {
				break
			}
			if err = errors.Join(next.Error, ctx.Err()); err == nil {
				g.pinned.add(path.Dir(next.Key))
			}
		}
		err = errors.Join(err, some.Close())
	}
	if err != nil {
		g.pinned.forget()
		return fmt.Errorf("read which CIDs are pinned: %w", err)
	}
	g.pinned.mu.Lock()
	defer g.pinned.mu.Unlock()
	g.pinned.folders.Complete()
	return nil
}

// beginPins returns all entries as of an instant, and from that on pinned remembers each new one.
func (g *Store) beginPins(ctx context.Context) (entries []query.Results, err error) {
	g.pinned.writing.Lock()
	defer g.pinned.writing.Unlock()
	g.pinned.mu.Lock()
	g.pinned.folders.Begin(0)
	g.pinned.mu.Unlock()
	for _, index := range pinIndexes {
		some, err := g.Datastore.Query(ctx, query.Query{Prefix: index, KeysOnly: true})
		if err != nil {
			return entries, err
		}
		entries = append(entries, some)
	}
	return entries, nil
}

// Query leaves the disk alone where nothing is.
func (g *Store) Query(ctx context.Context, q query.Query) (query.Results, error) {
	if g.pinned.lacks(ds.NewKey(q.Prefix).String()) {
		return query.ResultsWithEntries(q, nil), nil
	}
	return g.Datastore.Query(ctx, q)
}
