package share

import (
	"context"
	"strconv"
	"sync"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// Anonymous stands for the namespace of callers without credentials.
const Anonymous = ""

const (
	// A namespace may hold at most threshold times what stays free. Small leases have a higher threshold,
	// so that a namespace whose uploads fill its share can still pin, unpin and read a status.
	threshold      = 2
	smallThreshold = 3
	smallBytes     = 512 << 10

	// retryInterval is how often a waiting lease tries again. Waking all of them at each release would slow
	// the requests of other namespaces.
	retryInterval = 20 * time.Millisecond
)

// Pool is a resource that is divided by dynamic thresholds: one namespace alone gets two thirds, n busy
// ones get 2/(2n+1) each, and some always stays free for the next. It is safe for concurrent use.
type Pool struct {
	what   string // for errors
	format func(int64) string
	share  int64 // what one namespace can get
	size   int64
	small  int64 // the size of the largest small lease

	mu     sync.Mutex
	used   int64
	held   map[string]int64     // by namespace
	queues map[string]*RunQueue // by namespace
}

// NewSlots returns a pool of which one namespace can get share slots. The pool is half as large again.
func NewSlots(what string, share int64) *Pool {
	return &Pool{what: what, share: share, size: share + (share+1)/threshold, held: map[string]int64{}, queues: map[string]*RunQueue{},
		format: func(n int64) string { return strconv.FormatInt(n, 10) }}
}

// NewBytes is like NewSlots, for a size in bytes.
func NewBytes(what string, share int64) *Pool {
	p := NewSlots(what, share)
	p.format = func(n int64) string { return humanize.IBytes(uint64(n)) }
	return p
}

// NewMemory returns the pool of the memory that requests hold.
func NewMemory(share int64) *Pool {
	p := NewBytes("memory for requests", share)
	p.small = min(smallBytes, share/64)
	return p
}

// Share returns the most that one namespace can get.
func (p *Pool) Share() int64 { return p.share }

// Used returns what all namespaces hold.
func (p *Pool) Used() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.used
}

// Lease is the part of a pool that one request holds. It is safe for concurrent use, and must be closed.
type Lease struct {
	pool *Pool

	// Guarded by pool.mu.
	namespace string
	held      int64
	closed    bool
}

// Lease returns an empty lease.
func (p *Pool) Lease(namespace string) *Lease { return &Lease{pool: p, namespace: namespace} }

// Grow adds n to the lease, or fails at once. The code is too_large if the lease would not fit in an empty
// pool, rate_limited if a namespace other than the default one has used up its share, and otherwise unavailable.
func (l *Lease) Grow(n int64) error {
	p := l.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if l.closed {
		return context.Canceled
	}
	factor, own, free := int64(threshold), p.held[l.namespace], p.size-p.used
	if l.held+n <= p.small {
		factor = smallThreshold
	}
	switch {
	case l.held+n > p.share:
		return api.Errorf(api.CodeTooLarge, "the request needs at least %s of this peer's %s, and the limit is %s; "+
			"split it or its content into smaller parts", p.format(l.held+n), p.what, p.format(p.share))
	case own+n <= factor*(free-n):
		l.add(n)
		return nil
	case own > l.held && l.namespace != api.DefaultNamespace && l.namespace != Anonymous:
		return api.Errorf(api.CodeRateLimited, "namespace %s has reached its share of this peer's %s: it uses %s and needs %s more; "+
			"send fewer requests at a time, or try again later", l.namespace, p.what, p.format(own), p.format(n))
	}
	return api.Errorf(api.CodeUnavailable, "concurrent requests use up this peer's %s; try again later or on another peer", p.what)
}

// growIfSpare adds n to the lease if the namespace then holds at most a third of what it could get.
func (l *Lease) growIfSpare(n int64) bool {
	p := l.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	own := p.held[l.namespace]
	spare := !l.closed && own+n <= (p.size-p.used+own)/(threshold+1)*threshold/3
	if spare {
		l.add(n)
	}
	return spare
}

// Await is like Grow, but waits up to maxWait for other requests to end.
func (l *Lease) Await(ctx context.Context, n int64, maxWait time.Duration) error {
	for waited := time.Duration(0); ; waited += retryInterval {
		err := l.Grow(n)
		if err == nil || api.CodeOf(err) == api.CodeTooLarge || waited >= maxWait || !backoff.Sleep(ctx, retryInterval) {
			return err
		}
	}
}

// add changes the lease by n. The caller holds pool.mu.
func (l *Lease) add(n int64) {
	p := l.pool
	l.held, p.used = l.held+n, p.used+n
	if p.held[l.namespace] += n; p.held[l.namespace] == 0 {
		delete(p.held, l.namespace)
		delete(p.queues, l.namespace)
	}
}

// Shrink returns n to the pool.
func (l *Lease) Shrink(n int64) {
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	l.add(-min(n, l.held))
}

// moveTo charges the lease to another namespace.
func (l *Lease) moveTo(namespace string) {
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	held := l.held
	l.add(-held)
	l.namespace = namespace
	l.add(held)
}

// Close returns everything to the pool. The lease cannot grow afterwards.
func (l *Lease) Close() {
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	l.add(-l.held)
	l.closed = true
}
