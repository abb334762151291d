package tracing

import (
	"context"
	"sync/atomic"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/tracing/span"
)

const (
	// maxChildSpans limits the spans that one request starts on one peer. A listing or a download can
	// make any number of calls.
	maxChildSpans = 1000
	// maxFollowedPins limits the pins of one decision, such as a bulk chunk, whose fetches are traced.
	maxFollowedPins = 16
)

// recording is a span.Span that is exported.
type recording struct {
	otel     trace.Span
	tracer   *Tracer
	children *atomic.Int64 // spans started under this peer's first span of the request
	pins     atomic.Int64  // calls of Committed
}

// start starts this peer's first span of a request. If parent is not valid, it starts a new trace.
func (t *Tracer) start(parent trace.SpanContext, name string, options ...trace.SpanStartOption) *recording {
	_, started := t.tracer.Start(trace.ContextWithSpanContext(context.Background(), parent), name, options...)
	return &recording{otel: started, tracer: t, children: new(atomic.Int64)}
}

// child starts a child span, or returns nil if the request has too many.
func (r *recording) child(name string, options ...trace.SpanStartOption) *recording {
	if r.children.Add(1) > maxChildSpans {
		return nil
	}
	child := r.tracer.start(r.otel.SpanContext(), name, options...)
	child.children = r.children
	return child
}

func (r *recording) Child(name string) span.Span {
	if child := r.child(name); child != nil {
		return child
	}
	return span.Discard{}
}

func (r *recording) SetCid(id api.Cid) { r.otel.SetAttributes(attribute.Stringer("holdfast.cid", id)) }

func (r *recording) Committed(pin api.Pin, index uint64) {
	if r.pins.Add(1) <= maxFollowedPins {
		r.otel.SetAttributes(attribute.Int64("holdfast.log_index", int64(index)))
		r.tracer.follow(pin, index, r.traceParent())
	}
}

func (r *recording) End(err error) { r.end(api.CodeOf(err)) }

// end ends the span, as failed unless code is empty.
func (r *recording) end(code api.Code, options ...trace.SpanEndOption) {
	if code != "" {
		r.otel.SetAttributes(attribute.String("error.type", string(code)))
		r.otel.SetStatus(codes.Error, string(code))
	}
	r.otel.End(options...)
}

const headerTraceParent = "traceparent"

// traceParent returns the span's context in the format of the W3C traceparent header.
func (r *recording) traceParent() string {
	carrier := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(trace.ContextWithSpan(context.Background(), r.otel), carrier)
	return carrier[headerTraceParent]
}

// parseTraceParent parses a W3C traceparent header. The result is not valid if text is not.
func parseTraceParent(text string) trace.SpanContext {
	if text == "" {
		return trace.SpanContext{}
	}
	carrier := propagation.MapCarrier{headerTraceParent: text}
	return trace.SpanContextFromContext(propagation.TraceContext{}.Extract(context.Background(), carrier))
}
