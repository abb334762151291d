package node

import (
	"context"
	"crypto/sha256"
	"slices"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// searchAtLeader is a peerfetch.LeaderFunc. It accepts a denial only from the nodes that this one would have asked,
// because a new or deposed leader may not know them all (INV-LINKED).
func (n *Node) searchAtLeader(ctx context.Context, wanted []cid.Cid, delay time.Duration) (holder peer.ID, denied bool) {
	search := ops.BlockSearch{Blocks: make([]api.Cid, len(wanted)), Delay: delay}
	for i, c := range wanted {
		search.Blocks[i] = api.NewCid(c)
	}
	found, err := n.config.Cluster.SearchAtLeader(ctx, search)
	if err != nil {
		return "", false
	}
	return peer.ID(found.Holder), slices.Equal(found.DeniedBy, n.availableDigest())
}

// searchFor implements nodeseam.Local.Search.
func (n *Node) searchFor(ctx context.Context, search ops.BlockSearch) (ops.BlockFinding, error) {
	if n.members == nil {
		return ops.BlockFinding{}, nil
	}
	for _, err := range n.LentBlocks(ctx, search.Blocks) {
		return ops.BlockFinding{Holder: []byte(n.ID())}, err
	}
	wanted, asked := make([]cid.Cid, len(search.Blocks)), n.availableDigest()
	for i, c := range search.Blocks {
		wanted[i] = c.Cid
	}
	found := n.members.Search(ctx, n.peers.memberIDs(), wanted, search.Delay)
	if found.Denied && slices.Equal(asked, n.availableDigest()) {
		return ops.BlockFinding{DeniedBy: asked}, nil
	}
	return ops.BlockFinding{Holder: []byte(found.From)}, nil
}

// availableDigest identifies the set of this node and the members that are not down.
func (n *Node) availableDigest() []byte {
	ids := append(slices.DeleteFunc(n.peers.memberIDs(), n.config.Cluster.Down), n.ID())
	slices.Sort(ids)
	digest := sha256.New()
	for _, id := range ids {
		digest.Write([]byte(id))
	}
	return digest.Sum(nil)
}
