package operation

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// Consensus is a peer's access to the log and its leader. cluster/agreement describes the methods.
type Consensus interface {
	// Ask calls here if this peer leads and there otherwise, and retries while the leader changes.
	Ask(ctx context.Context, here func(context.Context) error, there func(context.Context, peer.ID) error, certain ...api.Code) error
	Leads() error
	Certain(ctx context.Context, refusal error) error
	AllowsVersion(ctx context.Context, version uint32) error
	Applied() uint64
	SawWrite(index uint64)
	CatchUp(ctx context.Context)
}

// Remote forwards operations.
type Remote interface {
	// Operate runs an operation on the leader, and decodes the response into out. index covers its writes. The
	// error matches ErrUnknown if the leader lacks the operation.
	Operate(ctx context.Context, leader peer.ID, h Header, in, out any) (index uint64, err error)
}

// ErrUnknown means that a peer lacks an operation, and so has executed nothing.
var ErrUnknown = errors.New("it lacks this operation; upgrade it")

// Header accompanies a request to the leader.
type Header struct {
	Name      string
	By        api.Caller
	RequestID string // the same for every attempt
}

// Envelope is a forwarded operation on the wire.
type Envelope struct {
	Header      Header
	Body        []byte // the encoded request
	TraceParent string `codec:",omitempty"`
}

// Registry holds the leader operations of one peer.
type Registry struct {
	consensus Consensus
	remote    Remote
	bound     map[string]served
}

// served is a Bound of any request and response type.
type served interface {
	serve(ctx context.Context, r *Registry, from Roles, h Header, decode func(in any) error) (out any, index uint64, err error)
}

// NewRegistry returns an empty Registry. If remote is nil, only operations with a Fallback are forwarded.
func NewRegistry(consensus Consensus, remote Remote) *Registry {
	return &Registry{consensus: consensus, remote: remote, bound: map[string]served{}}
}

// Register adds operations and returns their REST routes. Call it before the peer serves other peers. It panics
// if a name is taken.
func (r *Registry) Register(bindings ...Binding) []Endpoint {
	var endpoints []Endpoint
	for _, b := range bindings {
		endpoints = append(endpoints, b.register(r)...)
	}
	return endpoints
}

func (b Bound[In, Out]) register(r *Registry) []Endpoint {
	if b.op.Name == "" {
		return b.Endpoints()
	}
	if r.Has(b.op.Name) {
		panic("operation " + b.op.Name + " is bound twice")
	}
	r.bound[b.op.Name] = b
	return b.op.endpoints(func(ctx context.Context, req Request, in In) (out Out, err error) {
		id, err := req.ID()
		if err != nil {
			return out, err
		}
		// Clients choose their keys, and one must not get the remembered result of another.
		by := caller.Of(ctx)
		sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", by.In(), by.Principal(), id))
		return b.call(ctx, r, hex.EncodeToString(sum[:16]), in)
	})
}

// Has reports whether an operation is registered. A nil Registry has none.
func (r *Registry) Has(name string) bool { return r != nil && r.bound[name] != nil }

// Serve executes an operation that a peer with the role from has forwarded. decode fills in the request.
func (r *Registry) Serve(ctx context.Context, from Roles, h Header, decode func(in any) error) (out any, index uint64, err error) {
	if !r.Has(h.Name) {
		return nil, 0, ErrUnknown
	}
	return r.bound[h.Name].serve(ctx, r, from, h, decode)
}

func (b Bound[In, Out]) serve(ctx context.Context, r *Registry, from Roles, h Header, decode func(any) error) (any, uint64, error) {
	if b.op.Roles&from == 0 {
		return nil, 0, api.Errorf(api.CodeForbidden, "a peer with this role may not forward %s; send the request to the leader", b.op.Name)
	}
	var in In
	if err := decode(&in); err != nil {
		return nil, 0, api.Errorf(api.CodeInvalid, "decode the request of %s: %w", b.op.Name, err)
	}
	return b.execute(ctx, r, h, in)
}

func (o Op[In, Out]) boundIn(r *Registry) (Bound[In, Out], error) {
	b, ok := r.bound[o.Name].(Bound[In, Out])
	if !ok {
		return b, api.Errorf(api.CodeInternal, "the operation %q has no handler; please report this as a bug", o.Name)
	}
	return b, nil
}
