package operation

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// Call runs the operation on the leader for the caller in ctx, which must have one. After a write, it waits
// a limited time for this peer to apply it. Errors, besides the handler's: unauthorized, forbidden, unsupported,
// no_leader, unknown_outcome.
func (o Op[In, Out]) Call(ctx context.Context, r *Registry, in In) (out Out, err error) {
	b, err := o.boundIn(r)
	if err != nil {
		return out, err
	}
	return b.call(ctx, r, rand.Text(), in)
}

func (b Bound[In, Out]) call(ctx context.Context, r *Registry, requestID string, in In) (out Out, err error) {
	h := Header{Name: b.op.Name, RequestID: requestID}
	if h.By, err = caller.Require(ctx); err != nil {
		return out, err
	}
	if err := b.op.admit(ctx, r, h.By, in); err != nil { // an older leader would not check
		return out, err
	}
	var index uint64
	err = r.consensus.Ask(ctx, func(ctx context.Context) (err error) {
		out, index, err = b.execute(ctx, r, h, in)
		return err
	}, func(ctx context.Context, leader peer.ID) (err error) {
		out, index, err = b.forward(ctx, r, leader, h, in)
		return err
	}, b.op.Certain...)
	if err == nil && b.op.writes(in) {
		r.consensus.SawWrite(index)
		r.consensus.CatchUp(ctx) // some readers, such as authentication, do not wait themselves
		if b.op.ReadBack && r.consensus.Applied() < index {
			err = api.Errorf(api.CodeUnknownOutcome, "the leader made the change, but this peer is too far behind to show it; retry, or use another peer")
		}
	}
	return out, err
}

func (o Op[In, Out]) writes(in In) bool { return !o.ReadOnly && o.routeOf(in).Method != http.MethodGet }

func (o Op[In, Out]) admit(ctx context.Context, r *Registry, by api.Caller, in In) error {
	if err := route.Permit(by, o.Scope); err != nil {
		return err
	}
	if o.Reach == route.OneNamespace && by.In() == api.AllNamespaces {
		return api.Errorf(api.CodeInvalid, "this request acts in one namespace; name it instead of *")
	}
	if err := o.validate(in); err != nil {
		return err
	}
	return r.consensus.AllowsVersion(ctx, o.Since)
}

// Fallback forwards a request with the RPC method that an operation had in earlier releases. index covers its
// writes, or is 0 if that method does not tell.
type Fallback[In, Out any] func(ctx context.Context, leader peer.ID, h Header, in In) (out Out, index uint64, err error)

// WithFallback sets how to reach a leader that lacks the operation.
func (b Bound[In, Out]) WithFallback(fallback Fallback[In, Out]) Bound[In, Out] {
	b.fallback = fallback
	return b
}

func (b Bound[In, Out]) forward(ctx context.Context, r *Registry, leader peer.ID, h Header, in In) (out Out, index uint64, err error) {
	if r.remote != nil {
		if index, err = r.remote.Operate(ctx, leader, h, in, &out); b.fallback == nil || !errors.Is(err, ErrUnknown) {
			return out, index, err
		}
	}
	if b.fallback == nil {
		return out, 0, api.Errorf(api.CodeUnsupported, "this peer cannot forward %s; send the request to the leader", h.Name)
	}
	return b.fallback(ctx, leader, h, in)
}

// Execute runs a request that arrived through an RPC method of earlier releases. It never forwards, and fails
// with no_leader unless this peer leads. index covers the operation's writes.
func (o Op[In, Out]) Execute(ctx context.Context, r *Registry, h Header, in In) (out Out, index uint64, err error) {
	b, err := o.boundIn(r)
	if err != nil {
		return out, 0, err
	}
	return b.execute(ctx, r, h, in)
}

func (b Bound[In, Out]) execute(ctx context.Context, r *Registry, h Header, in In) (out Out, index uint64, err error) {
	if err := r.consensus.Leads(); err != nil && !b.op.AnyPeer {
		return out, 0, err
	}
	if err := b.op.admit(ctx, r, h.By, in); err != nil {
		return out, 0, err
	}
	out, err = b.handle(context.WithValue(api.WithCaller(ctx, h.By), requestIDKey{}, h.RequestID), in)
	if err != nil && !b.op.AnyPeer {
		err = r.consensus.Certain(ctx, err) // a deposed leader lacks what its successor has stored
	}
	return out, r.consensus.Applied(), err
}

type requestIDKey struct{}

// RequestID returns the ID of the request that a leader operation's handler is executing. Every attempt has the
// same, so a command that carries it is applied once. Give it to one command only.
func RequestID(ctx context.Context) string {
	id, _ := ctx.Value(requestIDKey{}).(string)
	return id
}
