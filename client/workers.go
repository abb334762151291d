package client

import (
	"context"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// Workers lists the background workers of the peer of, or of all peers if it is empty. In a list of all
// peers, one that does not answer has its Error set. It needs the scope admin, and no leader.
func (c *Client) Workers(ctx context.Context, of peer.ID) ([]api.PeerWorkers, error) {
	return invoke(ctx, c.sender, ops.Workers, ops.WorkersRequest{Peer: of})
}

// LocalWorkers is Workers for the peer that receives the request.
func (c *Client) LocalWorkers(ctx context.Context) ([]api.PeerWorkers, error) {
	return invoke(ctx, c.sender, ops.Workers, ops.WorkersRequest{Local: true})
}
