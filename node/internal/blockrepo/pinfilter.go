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

// pinIndexes are the datastore prefixes under which Kubo's pinner indexes pins by CID. Each has a
// key prefix for every pinned CID, with one entry per pin below it.
var pinIndexes = []string{recursiveIndex, directIndex}

const recursiveIndex, directIndex = "/pins/index/cidRindex", "/pins/index/cidDindex"

// pinFilter is a Bloom filter of the CID prefixes in the pinner's indexes. For each new pin the
// pinner queries four prefixes, which are usually empty, and each query opens every table. The zero
// value rules out nothing.
type pinFilter struct {
	writing  sync.RWMutex // read-locked while entries are written; locked to take a snapshot
	mu       sync.Mutex
	prefixes bloom.Set
	list     *PinList // the PinList that a GC run is using, or nil
}

// pinPrefix returns the part of a key in rootIndexes up to and including the CID. ok is false for other keys.
func pinPrefix(key string) (prefix string, ok bool) {
	for _, index := range rootIndexes {
		if rest, found := strings.CutPrefix(key, index+"/"); found && rest != "" {
			cid, _, _ := strings.Cut(rest, "/")
			return key[:len(index)+1+len(cid)], true
		}
	}
	return "", false
}

// isEmpty reports whether prefix names a CID in a pin index that certainly has no pin there.
func (p *pinFilter) isEmpty(prefix string) bool {
	prefix, ok := pinPrefix(prefix)
	if !ok {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.prefixes.May(prefix)
}

// beginWrite adds the prefixes of entries to the filter. Call done after writing the entries.
func (p *pinFilter) beginWrite(entries ...string) (done func()) {
	p.writing.RLock()
	for _, entry := range entries {
		prefix, _ := pinPrefix(entry)
		p.add(prefix)
	}
	return func() {
		defer p.writing.RUnlock()
		for _, entry := range entries {
			p.notifyList(entry)
		}
	}
}

func (p *pinFilter) add(prefix string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.prefixes.Add(prefix)
}

func (p *pinFilter) reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.prefixes.Forget()
}

// LoadPinFilter builds the filter that lets Query skip lookups of unpinned CIDs. Call it again to
// drop CIDs that were unpinned. Until it succeeds, all queries read the disk.
func (s *Store) LoadPinFilter(ctx context.Context) error {
	if !s.sharedLog { // other datastores do not guarantee snapshot queries
		return nil
	}
	entries, err := s.snapshotPins(ctx)
	for _, results := range entries {
		for err == nil {
			next, more := results.NextSync()
			if !more {
				break
			}
			if err = errors.Join(next.Error, ctx.Err()); err == nil {
				s.pinFilter.add(path.Dir(next.Key))
			}
		}
		err = errors.Join(err, results.Close())
	}
	if err != nil {
		s.pinFilter.reset()
		return fmt.Errorf("list pinned CIDs: %w", err)
	}
	s.pinFilter.mu.Lock()
	defer s.pinFilter.mu.Unlock()
	s.pinFilter.prefixes.Complete()
	return nil
}

// snapshotPins returns a snapshot of all index entries and makes the filter track later ones.
func (s *Store) snapshotPins(ctx context.Context) (entries []query.Results, err error) {
	s.pinFilter.writing.Lock()
	defer s.pinFilter.writing.Unlock()
	s.pinFilter.mu.Lock()
	s.pinFilter.prefixes.Begin(0)
	s.pinFilter.mu.Unlock()
	for _, index := range pinIndexes {
		results, err := s.Datastore.Query(ctx, query.Query{Prefix: index, KeysOnly: true})
		if err != nil {
			return entries, err
		}
		entries = append(entries, results)
	}
	return entries, nil
}

// Query implements ds.Datastore. It skips the disk for a CID that is known not to be pinned.
func (s *Store) Query(ctx context.Context, q query.Query) (query.Results, error) {
	if s.pinFilter.isEmpty(ds.NewKey(q.Prefix).String()) {
		return query.ResultsWithEntries(q, nil), nil
	}
	return s.Datastore.Query(ctx, q)
}
