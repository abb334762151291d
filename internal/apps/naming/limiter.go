package naming

import (
	"context"
	"sync"
)

// limiter is a keyed semaphore. It keeps nothing for a key that is not in use.
type limiter struct {
	size int
	mu   sync.Mutex
	keys map[string]*slots
}

type slots struct {
	taken chan struct{}
	users int
}

func newLimiter(size int) *limiter { return &limiter{size: size, keys: map[string]*slots{}} }

// do calls f once fewer than size calls with the key are running.
func (l *limiter) do(ctx context.Context, key string, f func() error) error {
	l.mu.Lock()
	s := l.keys[key]
	if s == nil {
		s = &slots{taken: make(chan struct{}, l.size)}
		l.keys[key] = s
	}
	s.users++
	l.mu.Unlock()
	defer func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if s.users--; s.users == 0 {
			delete(l.keys, key)
		}
	}()
	select {
	case s.taken <- struct{}{}:
		defer func() { <-s.taken }()
		return f()
	case <-ctx.Done():
		return ctx.Err()
	}
}
