package state

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/holdfast-ipfs/holdfast/internal/storage/bloom"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
)

// cidFilter is a Bloom filter of the pinned CIDs that avoids database lookups for most absent ones.
// It is complete from the start in a new pinset. In a reopened or restored one it rules nothing out
// until Survey has read all keys.
type cidFilter struct {
	mu  sync.RWMutex
	set bloom.Set

	missed atomic.Uint64 // database lookups that found nothing since the last build
}

// minMissesToBuild is the minimum number of lookups of absent pins that triggers a filter build.
const minMissesToBuild = 4096

// absent reports whether the binary CID is certainly not pinned.
func (p *cidFilter) absent(cid string) bool {
	p.mu.RLock()
	defer p.mu.RUnlock()
	return !p.set.May(cid)
}

// add adds the CIDs that an entry is about to pin.
func (p *cidFilter) add(pins []*txPin) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range pins {
		if s.value != nil {
			p.set.Add(s.c.KeyString())
		}
	}
}

func (p *cidFilter) stale(pins uint64) bool {
	p.mu.RLock()
	defer p.mu.RUnlock()
	return p.set.Stale(pins)
}

// filterBuilder builds the cidFilter in the background.
type filterBuilder struct {
	databases *databases
	writer    sync.Locker   // held by Apply and Restore
	due       chan struct{} // capacity 1; signals that a build would pay off
}

// Survey maintains the Bloom filter of pinned CIDs until ctx is done, then returns nil. It scans
// all keys once failed lookups have cost as much as a scan would, and again when the filter has
// become stale.
func (s *filterBuilder) Survey(ctx context.Context) error {
	for {
		select {
		case <-s.due:
		case <-ctx.Done():
			return nil
		}
		if s.upToDate() {
			continue // signalled during the previous build
		}
		err := s.build(ctx)
		if worker.Report(ctx, err); err != nil {
			// The filter is only an optimization, so retry after more misses. If the database is corrupt, the
			// next Apply fails.
			s.databases.current().filter.missed.Store(0)
		}
	}
}

// upToDate reports whether the filter is complete and not stale.
func (s *filterBuilder) upToDate() bool {
	g := s.databases.current()
	pins := g.cached().meta.Pins
	g.filter.mu.RLock()
	defer g.filter.mu.RUnlock()
	return g.filter.set.IsComplete() && !g.filter.set.Stale(pins)
}

// recordMisses counts database lookups that found no pin, and requests a build of the Bloom filter
// once they have cost as much as a build would.
func (s *filterBuilder) recordMisses(g *generation, missed int) {
	if missed == 0 {
		return
	}
	n := g.filter.missed.Add(uint64(missed))
	// Looking up an absent pin costs about as much as scanning four keys.
	if n >= minMissesToBuild && n >= g.cached().meta.Pins/4 {
		s.wake()
	}
}

func (s *filterBuilder) wake() {
	select {
	case s.due <- struct{}{}:
	default:
	}
}

func (s *filterBuilder) build(ctx context.Context) error {
	// Start between two entries, so that Apply adds every key that the scan misses.
	s.writer.Lock()
	g, err := s.databases.acquire()
	if err == nil {
		g.filter.mu.Lock()
		g.filter.set.Begin(g.meta.Pins)
		g.filter.mu.Unlock()
	}
	s.writer.Unlock()
	if err != nil {
		return nil // the pinset is closing
	}
	defer s.databases.release(g)
	complete, err := g.fillFilter(func() bool { return ctx.Err() != nil || s.databases.closing.Load() })
	if err != nil {
		return fmt.Errorf("scan pinset keys: %w", err)
	}
	if complete {
		g.filter.mu.Lock()
		g.filter.set.Complete()
		g.filter.missed.Store(0)
		g.filter.mu.Unlock()
	}
	return nil
}

// fillFilter adds all pinned CIDs to the filter. It returns false if stop ended it early.
func (g *generation) fillFilter(stop func() bool) (complete bool, err error) {
	it, err := layout.NewPrefixIter(g.db, []byte{layout.PrefixPin})
	if err != nil {
		return false, err
	}
	for ok := it.First(); ok; {
		if stop() {
			return false, it.Close()
		}
		g.filter.mu.Lock()
		for n := 0; ok && n < 1024; ok = it.Next() {
			g.filter.set.Add(string(it.Key()[1:]))
			n++
		}
		g.filter.mu.Unlock()
	}
	if err := it.Error(); err != nil {
		_ = it.Close() // returns the same error
		return false, err
	}
	return true, it.Close()
}
