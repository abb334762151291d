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
type operations struct {
	mu      sync.Mutex
	open    *openNode // nil: new operations are refused
	running map[uint64]operation
	next    uint64
	idle    chan struct{} // closed when the last operation ends; nil until idleSignal is called
}

type operation struct {
	what   string
	since  time.Time
	cancel context.CancelCauseFunc
}

// start allows operations to begin on o.
func (w *operations) start(o *openNode) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.open = o
}

// current returns the open node, or nil. Callers that access the disk must use begin instead.
func (w *operations) current() *openNode {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.open
}

// begin registers an operation, or fails if the node is not open. The returned context is also
// cancelled when the node closes. The caller must call the returned function when it is done.
func (w *operations) begin(parent context.Context, what string) (*openNode, context.Context, func(), error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	o := w.open
	if o == nil {
		return nil, nil, nil, api.Errorf(api.CodeUnavailable, "%s: the IPFS node is not open", what)
	}
	id := w.next
	w.next++
	ctx, cancel := context.WithCancelCause(parent)
	w.running[id] = operation{what: what, since: time.Now(), cancel: cancel}
	return o, ctx, sync.OnceFunc(func() {
		cancel(nil)
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.running, id)
		if len(w.running) == 0 && w.idle != nil {
			close(w.idle)
			w.idle = nil
		}
	}), nil
}

// stop refuses new operations and cancels the running ones.
func (w *operations) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.open = nil
	for _, op := range w.running {
		op.cancel(errClosing)
	}
}

// idleSignal returns a channel that is closed once no operation is running. Call it after stop.
func (w *operations) idleSignal() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	idle := make(chan struct{})
	if len(w.running) == 0 {
		close(idle)
		return idle
	}
	w.idle = idle
	return idle
}

func (w *operations) describeRunning() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	var oldest operation
	for _, op := range w.running {
		if oldest.what == "" || op.since.Before(oldest.since) {
			oldest = op
		}
	}
	if oldest.what == "" {
		return "a background loop"
	}
	return fmt.Sprintf("%d operations, the oldest %q since %s", len(w.running), oldest.what, oldest.since.Format(time.RFC3339))
}

// close waits for the cancelled operations and loops to end, and then closes Kubo. Each step may
// take timeout.
func (w *operations) close(o *openNode, loops *sync.WaitGroup, timeout time.Duration, logger *slog.Logger) error {
	limit := time.NewTimer(timeout)
	defer limit.Stop()
	quiet := make(chan struct{})
	go func() {
		defer close(quiet)
		<-w.idleSignal()
		loops.Wait()
	}()
	select {
	case <-quiet:
	case <-limit.C:
		return api.Errorf(api.CodeInternal, "close IPFS node: still running after %s: %s; the repository stays open until the process exits",
			timeout, w.describeRunning())
	}
	o.space.AllowCleanup() // Kubo flushes MFS, and there are no other writers
	closed := make(chan error, 1)
	go func() { closed <- errors.Join(o.core.Bootstrapper.Close(), o.core.Close()) }() // Kubo does not close its bootstrapper
	// Kubo applies the same timeout and names the component that hung. The extra second lets it report that.
	watchdog := time.NewTimer(timeout + time.Second)
	defer watchdog.Stop()
	select {
	case err := <-closed:
		if err != nil {
			return fmt.Errorf("close IPFS node: %w", err)
		}
		logger.Info("IPFS node is closed")
		return nil
	case <-watchdog.C:
		return api.Errorf(api.CodeInternal, "close IPFS node: Kubo did not close within %s", timeout)
	}
}
