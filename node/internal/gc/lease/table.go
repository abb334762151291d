package lease

import (
	"cmp"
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

// maxExact is how many blocks of a lease are listed, at about 60 bytes each. The others go to a Bloom filter, at 2 to 4
// bytes each, which is too large for the many small adds and too slow if GC had to ask one for each.
const maxExact = 4096

// Unowned names the leases that have no writeowner.Owner.
const Unowned = "other writes in progress"

// Table has the leases of a node. A write belongs to the open leases whose owners cover it, usually one or none. GC
// skips these blocks, so it need not wait for a moment without adds.
type Table struct {
	linger time.Duration
	seed   maphash.Seed

	mu    sync.Mutex
	open  []*lease // oldest first
	ended []*lease // those that protect something and have not expired, oldest first
	exact map[uint64][]*lease
	large map[*lease]bool // those with a filter or DAGs
}

type lease struct {
	owner        writeowner.Owner
	begun, ended time.Time

	hashes []uint64
	filter bloom.Set
	roots  []cid.Cid
}

func (l *lease) name() string { return cmp.Or(l.owner.Name, Unowned) }

// NewTable returns a Table whose leases last until linger after they end.
func NewTable(linger time.Duration) *Table {
	return &Table{linger: linger, seed: maphash.MakeSeed(), exact: map[uint64][]*lease{}, large: map[*lease]bool{}}
}

// Begin opens a lease for the owner of ctx. end is idempotent.
func (t *Table) Begin(ctx context.Context) (end func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	l := &lease{owner: writeowner.From(ctx), begun: time.Now()}
	t.open = append(t.open, l)
	return sync.OnceFunc(func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.open = without(t.open, l); len(l.hashes)+len(l.roots) > 0 {
			l.ended, t.ended = time.Now(), append(t.ended, l)
			time.AfterFunc(t.linger, t.expire)
		}
	})
}

func without(leases []*lease, l *lease) []*lease {
	return slices.DeleteFunc(leases, func(other *lease) bool { return other == l })
}

// expire drops the leases whose time is over.
func (t *Table) expire() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for ; len(t.ended) > 0 && time.Since(t.ended[0].ended) >= t.linger; t.ended = t.ended[1:] {
		t.drop(t.ended[0])
		t.ended[0] = nil
	}
}

func (t *Table) drop(l *lease) {
	delete(t.large, l)
	for _, hash := range l.hashes {
		if t.exact[hash] = without(t.exact[hash], l); len(t.exact[hash]) == 0 {
			delete(t.exact, hash)
		}
	}
}

// eachCovering calls do, under mu, for the open leases that a write belongs to.
func (t *Table) eachCovering(ctx context.Context, do func(*lease)) {
	write := writeowner.From(ctx)
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, l := range t.open {
		if l.owner.Covers(write) {
			do(l)
		}
	}
}

// Add protects blocks that are about to be written or reused, by multihash.
func (t *Table) Add(ctx context.Context, keys ...string) {
	t.eachCovering(ctx, func(l *lease) {
		for _, key := range keys {
			t.addTo(l, key)
		}
	})
}

func (t *Table) addTo(l *lease, key string) {
	if len(l.hashes) < maxExact {
		if hash := maphash.String(t.seed, key); !slices.Contains(t.exact[hash], l) {
			l.hashes, t.exact[hash] = append(l.hashes, hash), append(t.exact[hash], l)
		}
		return
	}
	if !l.filter.IsComplete() {
		l.filter.Begin(0)
		l.filter.Complete()
		t.large[l] = true
	}
	l.filter.Add(key)
}

// AddRoot protects the local blocks of a DAG that an add uses without writing them.
func (t *Table) AddRoot(ctx context.Context, root cid.Cid) {
	t.eachCovering(ctx, func(l *lease) { l.roots, t.large[l] = append(l.roots, root), true })
}

// Roots returns the protected DAGs.
func (t *Table) Roots() (roots []cid.Cid) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for l := range t.large {
		roots = append(roots, l.roots...)
	}
	return roots
}

// Holder returns the name of an owner whose lease may protect a block. There are no false negatives.
func (t *Table) Holder(key string) (name string, held bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if leases := t.exact[maphash.String(t.seed, key)]; len(leases) > 0 {
		return leases[0].name(), true
	}
	for l := range t.large {
		if l.filter.IsComplete() && l.filter.May(key) {
			return l.name(), true
		}
	}
	return "", false
}

// HeldAt reports whether a block belongs to a lease that was open at a given time, and has not expired. In a lease of
// more than maxExact blocks, false positives are as rare as those of its filter.
func (t *Table) HeldAt(key string, at time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if slices.ContainsFunc(t.exact[maphash.String(t.seed, key)], func(l *lease) bool { return l.openAt(at) }) {
		return true
	}
	for l := range t.large {
		if l.openAt(at) && l.filter.IsComplete() && l.filter.May(key) {
			return true
		}
	}
	return false
}

// openAt allows a twentieth of the lease's duration after its end, because at may come from another peer's clock.
func (l *lease) openAt(at time.Time) bool {
	return !at.Before(l.begun) && (l.ended.IsZero() || at.Sub(l.ended) <= l.ended.Sub(l.begun)/20)
}

// AwaitExpiry waits until the leases that have ended have expired, so that content that is added, unpinned and
// collected in quick succession is removed. It does not wait on a busy peer, where a new lease is open.
func (t *Table) AwaitExpiry(ctx context.Context) error {
	t.mu.Lock()
	var wait time.Duration
	if len(t.ended) > 0 {
		wait = t.linger - time.Since(t.ended[len(t.ended)-1].ended)
	}
	if len(t.open) > 0 && time.Since(t.open[len(t.open)-1].begun) < t.linger {
		wait = 0
	}
	t.mu.Unlock()
	if wait > 0 {
		backoff.Sleep(ctx, wait)
	}
	t.expire() // a timer may be late
	return ctx.Err()
}
