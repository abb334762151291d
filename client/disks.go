package client

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// Disks lists the disks of req.Peer, or of all peers, after the change that req asks for, if any. In a
// list of all peers, one that does not answer has its Error set. It needs the scope admin, and no leader.
func (c *Client) Disks(ctx context.Context, req api.DiskRequest) ([]api.PeerDisks, error) {
	return invoke(ctx, c.sender, ops.Disks, req)
}
