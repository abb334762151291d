package writescope

import (
	"context"
	"sync/atomic"
)

// Scope is one writer's sequence of writes and syncs. The zero value is ready for use.
type Scope struct {
	losses  atomic.Pointer[uint64] // the store's count at the first write
	written atomic.Int64
}

type key struct{}

// In returns a context whose writes and syncs belong to s.
func (s *Scope) In(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, s) }

// Intact reports whether the store's count of lost disks is the same as in the first call for the scope
// of ctx. The store calls it before each write and after each sync. Without a scope it is true.
func Intact(ctx context.Context, losses uint64) bool {
	s, ok := ctx.Value(key{}).(*Scope)
	return !ok || s.losses.CompareAndSwap(nil, &losses) || *s.losses.Load() == losses
}

// From returns the scope of ctx, or nil. The methods below accept nil.
func From(ctx context.Context) *Scope {
	s, _ := ctx.Value(key{}).(*Scope)
	return s
}

// Add counts bytes that the store has written for s.
func (s *Scope) Add(bytes int64) {
	if s != nil {
		s.written.Add(bytes)
	}
}

// Written returns the bytes counted since the last End.
func (s *Scope) Written() int64 {
	if s == nil {
		return 0
	}
	return s.written.Load()
}

// End tells the store that later blocks need not be next to the earlier ones.
func (s *Scope) End() {
	if s != nil {
		s.written.Store(0)
	}
}
