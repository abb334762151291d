package rpc

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/optional"
)

// NameAdoption is the request of Node.AdoptName.
type NameAdoption struct {
	Label, Key string // as in api.NameAdoption
	By         api.Caller
}

func (s *nodeService) AdoptName(ctx context.Context, in NameAdoption, out *Reply[api.OwnedName]) error {
	node, ok := s.handler.(optional.NameAdopter)
	if !ok {
		return out.set(api.OwnedName{}, api.Errorf(api.CodeUnsupported, "the peer cannot move its IPNS keys; use 'cluster-ctl name import'"))
	}
	return out.set(node.AdoptName(api.WithCaller(ctx, in.By), api.NameAdoption{Label: in.Label, Key: in.Key}))
}

// AdoptName asks the peer in the request to move a key of its IPFS node to the cluster.
func (c *Client) AdoptName(ctx context.Context, request api.NameAdoption, by api.Caller) (api.OwnedName, error) {
	return call[NameAdoption, api.OwnedName](ctx, c, request.Peer, serviceNode, "AdoptName", NameAdoption{request.Label, request.Key, by})
}
