package client

import (
	"context"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// RemovalWarnings describes what only this peer has, besides replicas of pins. If the peer cannot be asked, a
// warning says so. It needs the scope admin, and changes nothing.
func (c *Client) RemovalWarnings(ctx context.Context, of peer.ID) ([]string, error) {
	return invoke(ctx, c.sender, ops.RemovalWarnings, of)
}
