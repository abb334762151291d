package rpc

import (
	"context"
	"sync"

	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writescope"
)

// streamScopes has the write scopes of the block streams that this peer serves. The zero value is ready to use.
type streamScopes struct {
	mu      sync.Mutex
	byLease map[writeowner.ID]*writescope.Scope
}

// begin returns a context with the scope of a new stream, which other calls can join until end is called.
func (s *streamScopes) begin(ctx context.Context, lease writeowner.ID) (_ context.Context, end func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byLease == nil {
		s.byLease = map[writeowner.ID]*writescope.Scope{}
	}
	s.byLease[lease] = new(writescope.Scope)
	return s.byLease[lease].In(ctx), func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.byLease, lease)
	}
}

// join returns a context whose blocks are stored beside those of a stream, or ctx if that is not open.
func (s *streamScopes) join(ctx context.Context, lease writeowner.ID) context.Context {
	s.mu.Lock()
	defer s.mu.Unlock()
	if scope := s.byLease[lease]; scope != nil {
		return scope.In(ctx)
	}
	return ctx
}
