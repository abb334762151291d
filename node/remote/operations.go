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
func (o *operations) begin(parent context.Context, what string) (context.Context, func(), error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.open {
		if o.notOpen != nil {
			return nil, nil, api.Errorf(api.CodeUnavailable, "%s: %w", what, o.notOpen)
		}
		return nil, nil, api.Errorf(api.CodeUnavailable, "%s: %w", what, api.ErrNodeNotOpen)
	}
	ctx, cancel := context.WithCancelCause(parent)
	id := o.next
	o.next++
	o.running[id] = cancel
	o.idle.Add(1)
	return ctx, sync.OnceFunc(func() {
		cancel(nil)
		o.mu.Lock()
		defer o.mu.Unlock()
		delete(o.running, id)
		o.idle.Done()
	}), nil
}

func (o *operations) admit() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.open, o.notOpen = true, nil
}

// reject sets the reason that begin reports for failing while the node is not open yet.
func (o *operations) reject(why error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.notOpen = why
}

// close cancels all operations and waits for them to end.
func (o *operations) close() {
	o.mu.Lock()
	o.open, o.notOpen = false, nil
	for _, end := range o.running {
		end(errClosing)
	}
	o.mu.Unlock()
	o.idle.Wait()
}

// withCause adds the cancellation cause of ctx, if any, to a non-nil err.
func withCause(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); err != nil && cause != nil && !errors.Is(err, cause) {
		return fmt.Errorf("%w (%w)", cause, err)
	}
	return err
}
