package tracing

import (
	"context"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/tracing/span"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/rpc"
)

// Transport is an rpc.Transport that records the calls made for traced requests, and adds the trace
// context to forwarded writes.
type Transport struct{ rpc.Transport }

// Call implements rpc.Transport.
func (t Transport) Call(ctx context.Context, to peer.ID, service, method string, in, out any) error {
	name := service + "." + method
	if request, ok := in.(operation.Envelope); ok {
		name = request.Header.Name
	}
	call := startCall(ctx, to, name)
	if call == nil {
		return t.Transport.Call(ctx, to, service, method, in, out)
	}
	err := t.Transport.Call(ctx, to, service, method, withTraceParent(in, call.traceParent()), out)
	call.end(rpc.CodeOfCall(err, out))
	return err
}

// Stream implements rpc.Transport.
func (t Transport) Stream(ctx context.Context, to peer.ID, service, method string, in, out any) error {
	call := startCall(ctx, to, service+"."+method)
	err := t.Transport.Stream(ctx, to, service, method, in, out)
	switch {
	case call == nil:
	case ctx.Err() != nil: // cancelling is how a caller ends a stream that it no longer needs
		call.End(nil)
	default:
		call.End(err)
	}
	return err
}

// startCall starts the span of a call, or returns nil if the request is not traced.
func startCall(ctx context.Context, to peer.ID, name string) *recording {
	parent, ok := span.FromContext(ctx).(*recording)
	if !ok {
		return nil
	}
	return parent.child(name, trace.WithSpanKind(trace.SpanKindClient),
		trace.WithAttributes(attribute.Stringer("holdfast.remote_peer", to)))
}

// withTraceParent returns a copy of a request with the trace context set, if it has a field for it.
func withTraceParent(in any, parent string) any {
	switch request := in.(type) {
	case api.PinRequest:
		request.TraceParent = parent
		return request
	case api.UnpinRequest:
		request.TraceParent = parent
		return request
	case operation.Envelope:
		request.TraceParent = parent
		return request
	case []api.BulkLine:
		if len(request) > 0 {
			request = slices.Clone(request)
			request[0].TraceParent = parent
		}
		return request
	}
	return in
}

// Serve starts the span of a call from a member that sent the trace context traceParent. That member
// has made the sampling decision.
func (t *Tracer) Serve(ctx context.Context, method, traceParent string) (context.Context, func(error)) {
	parent := parseTraceParent(traceParent)
	if !parent.IsSampled() {
		return ctx, func(error) {}
	}
	call := t.start(parent, method, trace.WithSpanKind(trace.SpanKindServer))
	return span.NewContext(ctx, call), call.End
}
