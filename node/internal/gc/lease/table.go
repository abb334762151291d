package lease

import (
	"context"
	"hash/maphash"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/storage/bloom"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// maxExact is how many blocks of a set are listed, at about 60 bytes each. The others go to a Bloom filter, at 2 to 4
// bytes each, which is too large for the many small adds and too slow if GC had to ask one for each.
const maxExact = 4096

// Unowned names the leases and writes that have no writeowner.Owner.
const Unowned = "other writes in progress"

// Table has the leases of a node. A write belongs to the open leases of its owner. If there is none, it may be part of
// any request, and so belongs to all open leases. GC skips these blocks, so it need not wait for a moment without adds.
type Table struct {
	linger time.Duration
	seed   maphash.Seed

	mu     sync.Mutex
	open   map[*writeowner.Owner][]*lease
	ended  []*lease // those with sets that have not expired, oldest first
	shared *set     // every open lease has it; nil until a write needs it
	exact  map[uint64][]*set
	large  map[*set]bool // the sets with a filter or DAGs
}

type lease struct {
	begun, expires time.Time
	own            *set // nil until a write needs it
	sets           []*set
}

// set is what some leases protect.
type set struct {
	name   string
	leases int
	hashes []uint64
	filter bloom.Set
	roots  []cid.Cid
}

// NewTable returns a Table whose leases last until linger after they end.
func NewTable(linger time.Duration) *Table {
	return &Table{linger: linger, seed: maphash.MakeSeed(), open: map[*writeowner.Owner][]*lease{}, exact: map[uint64][]*set{}, large: map[*set]bool{}}
}

// Begin opens a lease for the owner of ctx. end is idempotent.
func (t *Table) Begin(ctx context.Context) (end func()) {
	owner, l := writeowner.From(ctx), &lease{begun: time.Now()}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open[owner], t.shared = append(t.open[owner], l), nil
	return sync.OnceFunc(func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.open[owner] = slices.DeleteFunc(t.open[owner], func(other *lease) bool { return other == l }); len(t.open[owner]) == 0 {
			delete(t.open, owner)
		}
		if t.shared = nil; len(l.sets) > 0 {
			l.expires, t.ended = time.Now().Add(t.linger), append(t.ended, l)
			time.AfterFunc(t.linger, t.expire)
		}
	})
}

// expire drops the leases whose time is over.
func (t *Table) expire() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for ; len(t.ended) > 0 && !time.Now().Before(t.ended[0].expires); t.ended = t.ended[1:] {
		t.drop(t.ended[0])
		t.ended[0] = nil
	}
}

func (t *Table) drop(l *lease) {
	for _, s := range l.sets {
		if s.leases--; s.leases > 0 {
			continue
		}
		delete(t.large, s)
		for _, hash := range s.hashes {
			if t.exact[hash] = slices.DeleteFunc(t.exact[hash], func(other *set) bool { return other == s }); len(t.exact[hash]) == 0 {
				delete(t.exact, hash)
			}
		}
	}
}

// setsFor returns the sets that a write belongs to. The caller holds mu.
func (t *Table) setsFor(ctx context.Context) (sets []*set) {
	if owner := writeowner.From(ctx); owner != nil {
		for _, l := range t.open[owner] {
			if l.own == nil {
				l.own = &set{name: owner.Name, leases: 1}
				l.sets = append(l.sets, l.own)
			}
			sets = append(sets, l.own)
		}
	}
	if len(sets) > 0 || len(t.open) == 0 {
		return sets
	}
	if t.shared == nil {
		t.shared = &set{name: Unowned}
		for _, leases := range t.open {
			for _, l := range leases {
				l.sets, t.shared.leases = append(l.sets, t.shared), t.shared.leases+1
			}
		}
	}
	return []*set{t.shared}
}

// Add protects blocks that are about to be written or reused, by multihash.
func (t *Table) Add(ctx context.Context, keys ...string) {
	if len(keys) == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.setsFor(ctx) {
		for _, key := range keys {
			t.addTo(s, key)
		}
	}
}

func (t *Table) addTo(s *set, key string) {
	if len(s.hashes) < maxExact {
		if hash := maphash.String(t.seed, key); !slices.Contains(t.exact[hash], s) {
			s.hashes, t.exact[hash] = append(s.hashes, hash), append(t.exact[hash], s)
		}
		return
	}
	if !s.filter.IsComplete() {
		s.filter.Begin(0)
		s.filter.Complete()
		t.large[s] = true
	}
	s.filter.Add(key)
}

// AddRoot protects the local blocks of a DAG that an add uses without writing them.
func (t *Table) AddRoot(ctx context.Context, root cid.Cid) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.setsFor(ctx) {
		s.roots, t.large[s] = append(s.roots, root), true
	}
}

// Roots returns the protected DAGs.
func (t *Table) Roots() (roots []cid.Cid) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for s := range t.large {
		roots = append(roots, s.roots...)
	}
	return roots
}

// Holder returns the name of an owner whose lease may protect a block. There are no false negatives.
func (t *Table) Holder(key string) (name string, held bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if sets := t.exact[maphash.String(t.seed, key)]; len(sets) > 0 {
		return sets[0].name, true
	}
	for s := range t.large {
		if s.filter.IsComplete() && s.filter.May(key) {
			return s.name, true
		}
	}
	return "", false
}

// AwaitExpiry waits until the leases that have ended have expired, so that content that is added, unpinned and
// collected in quick succession is removed. It does not wait on a busy peer, where a new lease is open.
func (t *Table) AwaitExpiry(ctx context.Context) error {
	t.mu.Lock()
	var wait time.Duration
	if len(t.ended) > 0 {
		wait = time.Until(t.ended[len(t.ended)-1].expires)
	}
	for _, leases := range t.open {
		if time.Since(leases[len(leases)-1].begun) < t.linger {
			wait = 0
		}
	}
	t.mu.Unlock()
	if wait > 0 {
		backoff.Sleep(ctx, wait)
	}
	t.expire() // a timer may be late
	return ctx.Err()
}
