package rpc

import (
	"context"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Tracing continues traces that other peers started.
type Tracing interface {
	// Serve starts the span of a call whose request had the W3C trace context traceParent, which may be
	// empty. end finishes the span.
	Serve(ctx context.Context, method, traceParent string) (_ context.Context, end func(error))
	// Expect receives the trace contexts of pins that this peer holds. It must not block.
	Expect([]TracedPin)
}

// TracedPin is the trace context of the request that stored one revision of a pin.
type TracedPin struct {
	Cid         api.Cid
	Revision    uint64
	TraceParent string // in the format of the W3C traceparent header
}

// ExpectPins gives a holder the trace contexts of pins, so that its fetches join their traces. A
// peer of an earlier version returns CodeUnsupported.
func (c *Client) ExpectPins(ctx context.Context, to peer.ID, in []TracedPin) error {
	_, err := call[[]TracedPin, Nothing](ctx, c, to, serviceTracing, "Expect", in)
	return err
}

const serviceTracing = "Tracing"

// tracingService does nothing if its handler is nil.
type tracingService struct{ handler Tracing }

func (s *tracingService) Expect(_ context.Context, in []TracedPin, _ *Reply[Nothing]) error {
	if s.handler != nil {
		s.handler.Expect(in)
	}
	return nil
}

// traced calls handle, in a span if tracing is not nil and the caller sent a trace context.
func traced[In, Out any](ctx context.Context, tracing Tracing, method, traceParent string, in In,
	handle func(context.Context, In) (Out, error)) (Out, error) {
	if tracing == nil {
		return handle(ctx, in)
	}
	ctx, end := tracing.Serve(ctx, method, traceParent)
	out, err := handle(ctx, in)
	end(err)
	return out, err
}

func traceParentOf(lines []api.BulkLine) string {
	if len(lines) == 0 {
		return ""
	}
	return lines[0].TraceParent
}
