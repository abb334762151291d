package operation

import (
	"context"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// CallAt runs an operation that declares AnyPeer on another member, once. The error matches ErrUnknown if that
// peer lacks the operation.
func (o Op[In, Out]) CallAt(ctx context.Context, r *Registry, to peer.ID, in In) (out Out, err error) {
	h := Header{Name: o.Name}
	if h.By, err = caller.Require(ctx); err != nil {
		return out, err
	}
	if r.remote == nil {
		return out, api.Errorf(api.CodeUnsupported, "this peer cannot send %s to another", o.Name)
	}
	_, err = r.remote.Operate(ctx, to, h, in, &out)
	return out, err
}
