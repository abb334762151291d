package tracing

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/rpc"
)

const (
	queuePins   = 4096                  // trace contexts that may wait to be sent; further ones are dropped
	sendDelay   = 20 * time.Millisecond // pause between batches, so that a busy leader makes few calls
	sendTimeout = time.Second
)

// committedPin is a pin of a traced request whose holders have yet to get its trace context.
type committedPin struct {
	rpc.TracedPin
	holders []peer.ID // empty for a pin on every peer
}

func (p committedPin) heldBy(id peer.ID) bool {
	return len(p.holders) == 0 || slices.Contains(p.holders, id)
}

// follow queues the trace context of a pin that was committed at index for its holders.
func (t *Tracer) follow(pin api.Pin, index uint64, traceParent string) {
	select {
	case t.committed <- committedPin{rpc.TracedPin{Cid: pin.Cid, Revision: index, TraceParent: traceParent}, slices.Clone(pin.Allocations)}:
	default:
	}
}

// notifyHolders sends the queued trace contexts to their holders until ctx is done.
func (t *Tracer) notifyHolders(ctx context.Context) {
	for {
		select {
		case first := <-t.committed:
			batch := []committedPin{first}
			for range len(t.committed) {
				batch = append(batch, <-t.committed)
			}
			t.send(ctx, batch)
			backoff.Sleep(ctx, sendDelay)
		case <-ctx.Done():
			return
		}
	}
}

// send gives each holder its part of batch. It does not retry: a failure only costs a span.
func (t *Tracer) send(ctx context.Context, batch []committedPin) {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	t.Expect(pinsOf(t.cfg.Self, batch))
	var calls sync.WaitGroup
	for _, to := range t.deps.Others() {
		if pins := pinsOf(to, batch); len(pins) > 0 {
			calls.Go(func() {
				if err := t.deps.Send(ctx, to, pins); err != nil && api.CodeOf(err) != api.CodeUnsupported {
					t.deps.Logger.Debug("cannot send trace contexts to a holder", "holder", to, "err", err)
				}
			})
		}
	}
	calls.Wait()
}

func pinsOf(holder peer.ID, batch []committedPin) []rpc.TracedPin {
	var pins []rpc.TracedPin
	for _, pin := range batch {
		if pin.heldBy(holder) {
			pins = append(pins, pin.TracedPin)
		}
	}
	return pins
}
