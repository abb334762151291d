package rpc

import (
	"context"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Disks applies req to a peer and returns its disks. A peer of an earlier version returns CodeUnsupported.
func (c *Client) Disks(ctx context.Context, to peer.ID, req api.DiskRequest) ([]api.Disk, error) {
	req.Peer = to // an empty peer ID cannot be decoded
	return call[api.DiskRequest, []api.Disk](ctx, c, to, serviceDisks, "Control", req)
}

const serviceDisks = "Disks"

type disksService struct {
	control func(context.Context, api.DiskRequest) ([]api.Disk, error)
}

func (s *disksService) Control(ctx context.Context, req api.DiskRequest, out *Reply[[]api.Disk]) error {
	if s.control == nil {
		return out.set(nil, api.Errorf(api.CodeUnsupported, "this peer does not list its disks"))
	}
	return out.set(s.control(ctx, req))
}
