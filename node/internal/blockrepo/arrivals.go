package blockrepo

import (
	"sync"

	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/internal/storage/bloom"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// Arrivals reports to GC which of the blocks that it found missing have been stored since, so that it need
// not look for all of them again while it blocks writers. A read counts too: a block can also appear with a
// disk, and whatever relies on its links must read it first. A store has one Arrivals at a time.
type Arrivals struct {
	store *Store

	mu      sync.Mutex
	awaited bloom.Set
	arrived map[ds.Key]struct{}
}

// WatchArrivals returns an Arrivals that awaits no block yet. The caller must close it.
func (s *Store) WatchArrivals() *Arrivals {
	return &Arrivals{store: s, arrived: map[ds.Key]struct{}{}}
}

// Close stops watching.
func (a *Arrivals) Close() { a.store.arrivals.CompareAndSwap(a, nil) }

// Await starts to watch for a block, at 2 to 4 bytes of memory.
func (a *Arrivals) Await(c cid.Cid) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.awaited.IsComplete() {
		a.awaited.Begin(0)
		a.awaited.Complete()
		a.store.arrivals.Store(a)
	}
	a.awaited.Add(Key(c).String())
}

// Take returns the raw CIDs of the awaited blocks that arrived since the last call, and possibly others.
func (a *Arrivals) Take() (cids []cid.Cid) {
	a.mu.Lock()
	arrived := a.arrived
	a.arrived = map[ds.Key]struct{}{}
	a.mu.Unlock()
	for key := range arrived {
		if c, ok := pack.CidOf(key); ok {
			cids = append(cids, c)
		}
	}
	return cids
}

// noteArrivals must be called after blocks were written or read, and before the caller learns of that.
func (s *Store) noteArrivals(blocks ...ds.Key) {
	a := s.arrivals.Load()
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, key := range blocks {
		if a.awaited.May(key.String()) {
			a.arrived[key] = struct{}{}
		}
	}
}
