package remote

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
)

var errClosing = api.Errorf(api.CodeUnavailable, "the peer is closing its connection to the IPFS node")

// operations tracks the running operations, so that shutdown can cancel them and wait.
type operations struct {
	mu      sync.Mutex
	open    bool
	notOpen error // why the node is not open yet; may be nil
	next    uint64
	running map[uint64]context.CancelCauseFunc
	idle    sync.WaitGroup
}

// begin registers an operation and returns its context, which shutdown also cancels, and a function
// that ends it.
func (w *operations) begin(parent context.Context, what string) (context.Context, func(), error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.open {
		if w.notOpen != nil {
			return nil, nil, api.Errorf(api.CodeUnavailable, "%s: %w", what, w.notOpen)
		}
		return nil, nil, api.Errorf(api.CodeUnavailable, "%s: the IPFS node is not open", what)
	}
	ctx, cancel := context.WithCancelCause(parent)
	id := w.next
	w.next++
	w.running[id] = cancel
	w.idle.Add(1)
	return ctx, sync.OnceFunc(func() {
		cancel(nil)
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.running, id)
		w.idle.Done()
	}), nil
}

// admit allows operations to begin.
func (w *operations) admit() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.open, w.notOpen = true, nil
}

// reject sets the error with which begin fails until admit is called.
func (w *operations) reject(why error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.notOpen = why
}

// close cancels all operations and waits for them to end.
func (w *operations) close() {
	w.mu.Lock()
	w.open, w.notOpen = false, nil
	for _, end := range w.running {
		end(errClosing)
	}
	w.mu.Unlock()
	w.idle.Wait()
}

// withCause adds the cancellation cause of ctx, if any, to a non-nil err.
func withCause(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); err != nil && cause != nil && !errors.Is(err, cause) {
		return fmt.Errorf("%w (%w)", cause, err)
	}
	return err
}
