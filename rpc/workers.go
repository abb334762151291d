package rpc

import (
	"context"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Workers returns the background workers of a peer. A peer of an earlier version returns CodeUnsupported.
func (c *Client) Workers(ctx context.Context, to peer.ID) (api.PeerWorkers, error) {
	reply, err := call[Nothing, *api.PeerWorkers](ctx, c, to, serviceWorkers, "List", Nothing{})
	if reply == nil {
		return api.PeerWorkers{}, err
	}
	return *reply, err
}

const serviceWorkers = "Workers"

type workersService struct{ list func() api.PeerWorkers }

// List replies with a pointer, because the empty peer ID of a zero value cannot be decoded.
func (s *workersService) List(_ context.Context, _ Nothing, out *Reply[*api.PeerWorkers]) error {
	if s.list == nil {
		return out.set(nil, api.Errorf(api.CodeUnsupported, "this peer does not list its workers"))
	}
	return out.set(new(s.list()), nil)
}
