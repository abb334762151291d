package rpc

import (
	"context"

	"github.com/libp2p/go-libp2p/core/peer"
)

// DrainWarner is a Node that can tell what a drain leaves behind on it.
type DrainWarner interface {
	DrainWarnings(context.Context) []string
}

func (s *nodeService) DrainWarnings(ctx context.Context, _ Nothing, out *Reply[[]string]) error {
	if node, ok := s.handler.(DrainWarner); ok {
		out.Value = node.DrainWarnings(ctx)
	}
	return nil
}

// DrainWarnings asks a peer what a drain leaves behind on its IPFS node.
func (c *Client) DrainWarnings(ctx context.Context, to peer.ID) ([]string, error) {
	return call[Nothing, []string](ctx, c, to, serviceNode, "DrainWarnings", Nothing{})
}
