package share

import (
	"context"
	"io"
	"math"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Request accounts for the memory and the connection of one HTTP request. A refusal cancels the request's
// context, because Kubo and boxo take some errors for a missing block and go on. It is safe for concurrent
// use. The methods that handlers call do nothing on a nil Request.
type Request struct {
	memory, slot *Lease
	identified   atomic.Bool
	cancel       context.CancelCauseFunc
	refusal      atomic.Pointer[api.Error]

	began   time.Time
	resumed atomic.Int64 // the start of the time slice, in nanoseconds since began

	bodyFactor atomic.Int64
	bodyBytes  atomic.Int64 // read since ChargeBody, less its allowance
}

// memoryWait is how long a request waits for memory before it is refused.
const memoryWait = 3 * time.Second

type requestKey struct{}

// Begin returns an anonymous request that holds nothing, and a context that carries it. The caller must call End.
func Begin(ctx context.Context, memory, slots *Pool) (context.Context, *Request) {
	ctx, cancel := context.WithCancelCause(ctx)
	r := &Request{memory: memory.Lease(Anonymous), slot: slots.Lease(Anonymous), cancel: cancel, began: time.Now()}
	return context.WithValue(ctx, requestKey{}, r), r
}

// Of returns the request that ctx belongs to, or nil.
func Of(ctx context.Context) *Request {
	r, _ := ctx.Value(requestKey{}).(*Request)
	return r
}

// End releases all that the request holds.
func (r *Request) End() {
	r.cancel(nil)
	r.memory.Close()
	r.slot.Close()
}

// Identify charges an anonymous request to a namespace, and takes one of its slots. The default namespace
// is the operator's, and needs none.
func (r *Request) Identify(namespace string) error {
	if r == nil || r.identified.Swap(true) {
		return nil
	}
	if r.memory.moveTo(namespace); namespace == api.DefaultNamespace {
		return nil
	}
	r.slot.moveTo(namespace)
	return r.Refuse(r.slot.Grow(1))
}

// Hold takes memory until Free or End, or refuses the request. See Lease.Await.
func (r *Request) Hold(ctx context.Context, bytes int64) error {
	if r == nil || bytes <= 0 {
		return nil
	}
	err := r.memory.Await(ctx, bytes, memoryWait)
	if err != nil && ctx.Err() != nil { // ctx may belong to a read-ahead that the request no longer needs
		return context.Cause(ctx)
	}
	return r.Refuse(err)
}

// HoldNow is like Hold, but does not wait. It is for memory that is in use already.
func (r *Request) HoldNow(bytes int64) error {
	if r == nil || bytes <= 0 {
		return nil
	}
	return r.Refuse(r.memory.Grow(bytes))
}

// Free returns memory before the request ends.
func (r *Request) Free(bytes int64) {
	if r != nil {
		r.memory.Shrink(bytes)
	}
}

// Handled returns all memory once the handler is done. The rest of the body is discarded, which takes none.
func (r *Request) Handled() {
	r.ChargeBody(0, 0)
	r.Free(math.MaxInt64)
}

// Refuse ends the request with err, unless that is nil. It returns err.
func (r *Request) Refuse(err error) error {
	if r != nil && err != nil {
		r.refusal.CompareAndSwap(nil, api.AsError(err))
		r.cancel(err)
	}
	return err
}

// Refusal returns the first error of Refuse, or nil.
func (r *Request) Refusal() *api.Error { return r.refusal.Load() }

// ChargeBody declares that the handler has let go of what it has read of the body, and that each further
// byte beyond an allowance takes factor bytes of memory.
func (r *Request) ChargeBody(factor, allowance int64) {
	if r != nil {
		r.bodyFactor.Store(factor)
		r.bodyBytes.Store(-allowance)
	}
}

// Body returns a body whose reads take memory as ChargeBody declares. ctx is the result of Begin.
func (r *Request) Body(ctx context.Context, body io.ReadCloser) io.ReadCloser {
	var peak Peak
	return chargedBody{body, func(n int) error { return peak.Raise(ctx, r.bodyBytes.Add(int64(n))*r.bodyFactor.Load()) }}
}

type chargedBody struct {
	io.ReadCloser
	charge func(bytes int) error
}

func (b chargedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if refused := b.charge(n); refused != nil {
		return 0, refused
	}
	return n, err
}

// Peak holds the most memory that one buffer of a request has needed, so that a stream in a steady state is
// never refused. The zero value is ready for use, by one goroutine.
type Peak struct{ held int64 }

// Raise makes the request in ctx hold at least that many bytes for the buffer. It also calls Request.Yield,
// because every loop that reads or decodes for a request passes here.
func (p *Peak) Raise(ctx context.Context, bytes int64) error {
	request := Of(ctx)
	request.Yield()
	if bytes <= p.held {
		return nil
	}
	err := request.Hold(ctx, bytes-p.held)
	if err == nil {
		p.held = bytes
	}
	return err
}

// RaiseIfSpare is like Raise for a buffer that the request can do without. It neither waits nor refuses the
// request, and leaves most of the namespace's share to its other requests.
func (p *Peak) RaiseIfSpare(ctx context.Context, bytes int64) bool {
	if request := Of(ctx); request != nil && bytes > p.held && !request.memory.growIfSpare(bytes-p.held) {
		return false
	}
	p.held = max(p.held, bytes)
	return true
}

// Release returns the memory before the request in ctx ends.
func (p *Peak) Release(ctx context.Context) {
	Of(ctx).Free(p.held)
	p.held = 0
}
