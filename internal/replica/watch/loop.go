package watch

import (
	"context"
	"sync"
)

// sharedLoop runs a function while it has users. Parts of a peer that an outside program starts one by one
// therefore work without anybody running the Watcher.
type sharedLoop struct {
	mu     sync.Mutex
	users  int
	cancel context.CancelFunc
	done   chan struct{} // closed when the latest run has returned
}

// acquire starts run for the first user. Runs never overlap.
func (l *sharedLoop) acquire(run func(context.Context)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.users++; l.users > 1 {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	previous, done := l.done, make(chan struct{})
	l.cancel, l.done = cancel, done
	go func() {
		defer close(done)
		if previous != nil {
			<-previous
		}
		run(ctx)
	}()
}

// release ends the run for the last user, and waits for it.
func (l *sharedLoop) release() {
	l.mu.Lock()
	if l.users--; l.users > 0 {
		l.mu.Unlock()
		return
	}
	done := l.done
	l.cancel()
	l.mu.Unlock()
	<-done
}
