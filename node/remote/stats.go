package remote

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// Stats returns the statistics that are known without calling the node.
func (n *Node) Stats() contract.Stats { return contract.Stats{Connected: n.peering.Connected()} }

// Announcing returns nil; the node's own metrics cover announcing.
func (n *Node) Announcing(context.Context) *contract.Announcing { return nil }

// Conditions returns nil; the peer's health reports cover an unreachable node.
func (n *Node) Conditions() []api.Condition { return nil }
