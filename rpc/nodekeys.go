package rpc

import (
	"context"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// KeyLister is optionally implemented by a Node whose IPNS keys would leave the cluster with its peer.
type KeyLister interface {
	NodeKeys(context.Context) ([]api.NodeKey, error)
}

func (s *nodeService) Keys(ctx context.Context, _ Nothing, out *Reply[[]api.NodeKey]) error {
	if node, ok := s.handler.(KeyLister); ok {
		return out.set(node.NodeKeys(ctx))
	}
	return nil
}

// NodeKeys asks a peer for the labels and names of the IPNS keys in its embedded node.
func (c *Client) NodeKeys(ctx context.Context, to peer.ID) ([]api.NodeKey, error) {
	return call[Nothing, []api.NodeKey](ctx, c, to, serviceNode, "Keys", Nothing{})
}
