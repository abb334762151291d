package span

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Span is one timed step of a trace.
type Span interface {
	// Child starts a step of this one. name must not contain client input.
	Child(name string) Span
	// SetCid records the CID that the step concerns.
	SetCid(api.Cid)
	// Committed reports that the step stored pin at a log index, so that the fetches of its holders
	// become children of this span. It does not block.
	Committed(pin api.Pin, index uint64)
	// End finishes the step. Only the code of err is recorded, since its text may quote client input.
	End(err error)
}

// key differs from OpenTelemetry's context key on purpose: Kubo's instrumentation would otherwise
// replace our spans, or add its own with full URLs in their attributes.
type key struct{}

// NewContext returns a context whose current span is s.
func NewContext(ctx context.Context, s Span) context.Context { return context.WithValue(ctx, key{}, s) }

// FromContext returns the current span, or nil if the request is not traced.
func FromContext(ctx context.Context) Span {
	s, _ := ctx.Value(key{}).(Span)
	return s
}

// Start starts a child of the current span and makes it current. If there is no current span, it
// returns ctx and Discard.
func Start(ctx context.Context, name string) (context.Context, Span) {
	parent := FromContext(ctx)
	if parent == nil {
		return ctx, Discard{}
	}
	child := parent.Child(name)
	return NewContext(ctx, child), child
}

// Discard is a Span that records nothing.
type Discard struct{}

// Child returns Discard.
func (Discard) Child(string) Span { return Discard{} }

// SetCid does nothing.
func (Discard) SetCid(api.Cid) {}

// Committed does nothing.
func (Discard) Committed(api.Pin, uint64) {}

// End does nothing.
func (Discard) End(error) {}
