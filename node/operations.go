package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// opTracker tracks the operations that use the open repository. Closing Kubo during one would make
// Pebble panic.
type opTracker struct {
	mu      sync.Mutex
	open    *openNode // nil: new operations are refused
	running map[uint64]operation
	next    uint64
	active  sync.WaitGroup // counts the running operations; none is added after stop
}

type operation struct {
	what   string
	since  time.Time
	cancel context.CancelCauseFunc
}

// start allows operations to begin on o.
func (t *opTracker) start(o *openNode) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open = o
}

// current returns the open node, or nil. Callers that access the disk must use begin instead.
func (t *opTracker) current() *openNode {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.open
}

// begin registers an operation, or fails if the node is not open. The returned context is also
// cancelled when the node closes. The caller must call the returned function when it is done.
func (t *opTracker) begin(parent context.Context, what string) (*openNode, context.Context, func(), error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	o := t.open
	if o == nil {
		return nil, nil, nil, api.Errorf(api.CodeUnavailable, "%s: %w", what, api.ErrNodeNotOpen)
	}
	id := t.next
	t.next++
	t.active.Add(1)
	ctx, cancel := context.WithCancelCause(parent)
	t.running[id] = operation{what: what, since: time.Now(), cancel: cancel}
	return o, ctx, sync.OnceFunc(func() {
		cancel(nil)
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.running, id)
		t.active.Done()
	}), nil
}

// stop refuses new operations and cancels the running ones.
func (t *opTracker) stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open = nil
	for _, op := range t.running {
		op.cancel(errClosing)
	}
}

func (t *opTracker) describeRunning() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	var oldest operation
	for _, op := range t.running {
		if oldest.what == "" || op.since.Before(oldest.since) {
			oldest = op
		}
	}
	if oldest.what == "" {
		return "a background loop"
	}
	return fmt.Sprintf("%d operations, the oldest %q since %s", len(t.running), oldest.what, oldest.since.Format(time.RFC3339))
}

// close waits for the cancelled operations and loops to end, and then closes Kubo. Each step may
// take timeout.
func (t *opTracker) close(o *openNode, loops *sync.WaitGroup, timeout time.Duration, logger *slog.Logger) error {
	quiet := make(chan struct{})
	go func() {
		defer close(quiet)
		t.active.Wait()
		loops.Wait()
	}()
	select {
	case <-quiet:
	case <-time.After(timeout):
		return api.Errorf(api.CodeInternal, "close IPFS node: still running after %s: %s; the repository stays open until the process exits",
			timeout, t.describeRunning())
	}
	o.space.AllowCleanup() // closing Kubo flushes MFS, which must work on a full disk; no other writer is left
	closed := make(chan error, 1)
	go func() { closed <- errors.Join(o.core.Bootstrapper.Close(), o.core.Close()) }() // Kubo does not close its bootstrapper
	// Kubo applies the same timeout and names the component that hung. The extra second lets it report that.
	select {
	case err := <-closed:
		if err != nil {
			return fmt.Errorf("close IPFS node: %w", err)
		}
		logger.Info("IPFS node is closed")
		return nil
	case <-time.After(timeout + time.Second):
		return api.Errorf(api.CodeInternal, "close IPFS node: Kubo did not close within %s", timeout)
	}
}
