package gclock

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Lock excludes writers and GC from each other. It is taken before Kubo's GC lock. Unlike that
// lock, waiting for it can be cancelled, and GC backs off if it waits too long, so a stuck writer
// delays others only briefly.
//
// Writers use Lease for long work and BeginWrite for a single write. While a lease is held, a
// single write overtakes a waiting GC, because it may belong to that lease.
type Lock struct {
	mu           sync.Mutex
	changed      chan struct{} // closed and replaced to wake waiters
	leases       map[uint64]lease
	next         uint64
	activeLeases int // leases not yet released
	writes       int
	waiting      bool // GC is waiting for the lock
	held         bool // GC holds the lock
}

type lease struct {
	what    string
	since   time.Time
	expires time.Time // when a released lease stops counting; zero until it is released
}

// New returns an unlocked Lock.
func New() *Lock {
	return &Lock{changed: make(chan struct{}), leases: map[uint64]lease{}}
}

func (g *Lock) signal() {
	close(g.changed)
	g.changed = make(chan struct{})
}

// wait blocks until ok, which is called with mu held, returns true. It returns nil with mu held, or
// the context's error without it.
func (g *Lock) wait(ctx context.Context, ok func() bool) error {
	g.mu.Lock()
	for !ok() {
		changed := g.changed
		g.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
		g.mu.Lock()
	}
	return nil
}

// Lease holds off GC until linger after release is called. what names the work in errors. release
// is idempotent.
func (g *Lock) Lease(ctx context.Context, what string, linger time.Duration) (release func(), err error) {
	if err := g.wait(ctx, func() bool { return !g.held && !g.waiting }); err != nil {
		return nil, fmt.Errorf("wait for garbage collection: %w", err)
	}
	defer g.mu.Unlock()
	id := g.next
	g.next++
	g.leases[id] = lease{what: what, since: time.Now()}
	g.activeLeases++
	return sync.OnceFunc(func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.activeLeases--
		if linger > 0 {
			l := g.leases[id]
			l.expires = time.Now().Add(linger)
			g.leases[id] = l
		} else {
			delete(g.leases, id)
		}
		g.signal()
	}), nil
}

// BeginWrite holds off GC for one short write.
func (g *Lock) BeginWrite(ctx context.Context) (release func(), err error) {
	if err := g.wait(ctx, func() bool { return !g.held && (!g.waiting || g.activeLeases > 0) }); err != nil {
		return nil, fmt.Errorf("wait for garbage collection: %w", err)
	}
	defer g.mu.Unlock()
	g.writes++
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.writes--
		if g.writes == 0 {
			g.signal()
		}
	}, nil
}

// expire drops the released leases whose linger time is over, and returns the next expiry, or zero
// if there is none.
func (g *Lock) expire(now time.Time) (next time.Time) {
	for id, l := range g.leases {
		switch {
		case l.expires.IsZero(): // still active
		case !now.Before(l.expires):
			delete(g.leases, id)
		case next.IsZero() || l.expires.Before(next):
			next = l.expires
		}
	}
	return next
}

// Exclude waits until there are no writers and then blocks them until release is called. Each
// attempt blocks new writers for up to attemptTimeout, followed by a pause of the same length.
// After limit it fails with unavailable, naming the oldest lease.
//
// For the first half of limit, it waits for lingering leases without blocking anyone. After that it
// blocks new leases until they expire, for at most four times attemptTimeout.
func (g *Lock) Exclude(ctx context.Context, attemptTimeout, limit time.Duration) (release func(), err error) {
	deadline := time.Now().Add(limit)
	for {
		late := time.Until(deadline) <= limit/2
		if !late {
			if err := g.awaitLingering(ctx, deadline.Add(-limit/2)); err != nil {
				return nil, err
			}
		}
		try, cancel := context.WithTimeout(ctx, attemptTimeout)
		entered, lingering := g.tryExclude(try, func(remaining time.Duration) bool {
			return late && remaining < 3*attemptTimeout && Sleep(ctx, remaining) == nil
		})
		cancel()
		if entered {
			return g.unlock, nil
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if time.Now().After(deadline) {
			return nil, g.busyError()
		}
		if lingering && !late {
			continue
		}
		if err := Sleep(ctx, attemptTimeout); err != nil {
			return nil, err
		}
	}
}

// ExcludeBriefly is Exclude with attempts that block new writers only for brief. Writers that take longer
// than that and always overlap would starve GC, so after twice long it falls back to attempts of long. Time
// during which a lease is older than long does not count, because such an attempt would probably fail too.
//
// It sets *fellBack when it falls back. If that is set already, it makes brief attempts only beside such a lease.
func (g *Lock) ExcludeBriefly(ctx context.Context, fellBack *bool, brief, long, limit time.Duration) (release func(), err error) {
	deadline := time.Now().Add(limit)
	for starved := time.Duration(0); starved < 2*long && (!*fellBack || g.hasLeaseOlderThan(long)); {
		begun := time.Now()
		if err := g.awaitLingering(ctx, begun.Add(brief)); err != nil {
			return nil, err
		}
		try, cancel := context.WithTimeout(ctx, brief)
		entered, _ := g.tryExclude(try, func(time.Duration) bool { return false })
		if cancel(); entered {
			return g.unlock, nil
		}
		if err := Sleep(ctx, brief); err != nil {
			return nil, err
		}
		if time.Now().After(deadline) {
			return nil, g.busyError()
		}
		if !g.hasLeaseOlderThan(long) {
			starved += time.Since(begun)
		}
	}
	*fellBack = true
	return g.Exclude(ctx, long, time.Until(deadline))
}

func (g *Lock) hasLeaseOlderThan(age time.Duration) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, l := range g.leases {
		if l.expires.IsZero() && time.Since(l.since) > age {
			return true
		}
	}
	return false
}

// awaitLingering waits, without blocking writers, until the linger time of released leases is over,
// or at most until the given time.
func (g *Lock) awaitLingering(ctx context.Context, until time.Time) error {
	for {
		g.mu.Lock()
		next := g.expire(time.Now())
		g.mu.Unlock()
		if next.IsZero() || !time.Now().Before(until) {
			return nil
		}
		if err := Sleep(ctx, min(time.Until(next), time.Until(until))); err != nil {
			return err
		}
	}
}

// tryExclude takes the lock once no writer is active. If released leases are still in their linger
// time it gives up, unless outlast waits for them and returns true; new leases are blocked meanwhile.
func (g *Lock) tryExclude(ctx context.Context, outlast func(time.Duration) bool) (entered, lingering bool) {
	// Only one GC run may wait for or hold the lock.
	if g.wait(ctx, func() bool { return !g.held && !g.waiting }) != nil {
		return false, false
	}
	g.waiting = true
	g.mu.Unlock()
	err := g.wait(ctx, func() bool { return g.activeLeases == 0 && g.writes == 0 })
	if err != nil {
		g.mu.Lock()
	}
	for err == nil {
		next := g.expire(time.Now())
		if lingering = !next.IsZero(); !lingering {
			entered = true
			break
		}
		g.mu.Unlock()
		waited := outlast(time.Until(next))
		g.mu.Lock()
		if !waited {
			break
		}
	}
	defer g.mu.Unlock()
	g.waiting, g.held = false, entered
	if !entered {
		g.signal()
	}
	return entered, lingering
}

func (g *Lock) unlock() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.held = false
	g.signal()
}

func (g *Lock) busyError() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	var oldest lease
	for _, l := range g.leases {
		if oldest.what == "" || l.since.Before(oldest.since) {
			oldest = l
		}
	}
	if oldest.what == "" {
		return api.Errorf(api.CodeUnavailable, "garbage collection timed out waiting for writes to pause; try again later")
	}
	return api.Errorf(api.CodeUnavailable, "garbage collection is blocked by %q, running since %s; try again later",
		oldest.what, oldest.since.Format(time.RFC3339))
}

// Sleep waits for d, or returns the context's error if it ends first.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
