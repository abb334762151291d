package adder

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
)

var errStalled = errors.New("peer accepted no blocks")

// target sends batches to one destination in its own goroutine, so that building and sending blocks
// overlap.
type target struct {
	peer    peer.ID
	missed  [][]api.Block // sent before batches
	asker   *asker        // nil if every block is sent
	lease   writeowner.Remote
	batches chan offer          // closed after the last batch
	done    chan struct{}       // closed once the destination is flushed, or has failed and is closed
	err     error               // valid after done; nil if the peer has every block
	close   func() (broke bool) // closes a flushed destination

	stored  chan struct{} // closed once the peer has written the batch that was queued last; only the sink uses the field
	doubted *signal       // raised when the peer fails, or fails a probe

	cancel       context.CancelCauseFunc
	unresponsive chan silence // receives failed probes while the sink waits for this target
	sealed       bool         // batches is closed
}

// openTarget starts a target, which first gets the missed batches. It ends when batches is closed, on
// the first error, or when ctx is cancelled. from may be nil.
func (a *Adder) openTarget(ctx context.Context, id peer.ID, missed [][]api.Block, from *relay) *target {
	t := &target{peer: id, missed: missed, batches: make(chan offer, a.queueLength()+from.queueLength()),
		done: make(chan struct{}), unresponsive: make(chan silence), doubted: newSignal()}
	if a.deps.Reuse != nil && id != a.deps.Self {
		t.asker = &asker{peer: a.deps.Reuse.At(id), leased: make(chan struct{}), lease: &t.lease, relay: from, distant: a.distant(id)}
	}
	ctx, t.cancel = context.WithCancelCause(t.lease.In(ctx))
	go func() {
		defer close(t.done)
		if t.err = t.run(ctx, a.deps.Open, a.config.StallTimeout); t.err != nil {
			t.doubted.raise()
		}
	}()
	return t
}

func (t *target) run(ctx context.Context, open func(context.Context, peer.ID) (Destination, error), stall time.Duration) error {
	cancel := t.cancel
	// Cancelling the context unblocks a stalled destination.
	stallTimer := time.AfterFunc(stall, func() { cancel(fmt.Errorf("%w for %v", errStalled, stall)) })
	defer stallTimer.Stop()
	destination, err := open(ctx, t.peer)
	if err != nil {
		defer cancel(nil)
		return destinationError(ctx, err)
	}
	if err = t.forward(ctx, destination, stallTimer, stall); err == nil {
		stallTimer.Reset(stall)
		err = destination.Flush()
	}
	if err != nil {
		err = destinationError(ctx, err)
		cancel(err)
		destination.Close()
		return err
	}
	t.close = func() bool { defer cancel(nil); return destination.Close() }
	return nil
}

func (t *target) ended() bool {
	select {
	case <-t.done:
		return true
	default:
		return false
	}
}

// release waits for the target, closes its destination, and reports whether the peer still had
// every block. The destination protects them from GC until then, because the pin is made only after
// the slowest peer has finished (INV-KEPT).
func (t *target) release() (kept bool) {
	<-t.done
	return t.err == nil && !t.close()
}

// keepAlive is the interval of empty batches during a slow upload. A destination that receives
// nothing eventually assumes that this peer has hung, and gives up.
const keepAlive = 30 * time.Second

func (t *target) forward(ctx context.Context, destination Destination, stallTimer *time.Timer, stall time.Duration) error {
	for _, batch := range t.missed {
		stallTimer.Reset(stall)
		if err := destination.Put(ctx, batch); err != nil {
			return err
		}
	}
	t.missed = nil
	alive := time.NewTicker(keepAlive)
	defer alive.Stop()
	for {
		stallTimer.Stop() // time spent waiting for the upload is not a stall
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case batch, ok := <-t.batches:
			if !ok {
				return nil
			}
			stallTimer.Reset(stall)
			if err := t.deliver(ctx, destination, batch); err != nil || batch.last {
				return err
			}
			alive.Reset(keepAlive)
		case <-alive.C:
			stallTimer.Reset(stall)
			if err := destination.Put(ctx, nil); err != nil {
				return err
			}
		}
	}
}

// destinationError returns the cause of ctx if it is cancelled, and err otherwise. An error without
// a code becomes api.CodeUnavailable.
func destinationError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	if errors.As(err, new(*api.Error)) {
		return err
	}
	return api.Errorf(api.CodeUnavailable, "%w", err)
}
