package blocktransfer

import (
	"context"
	"slices"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
)

// FromHolders returns a verified block from one of the holders. It asks the next when one fails or is slow,
// and no other member.
func (p Peers) FromHolders(ctx context.Context, c cid.Cid, holders []peer.ID) (blocks.Block, error) {
	up, all := p.Up()
	up = slices.DeleteFunc(slices.Clone(up), func(id peer.ID) bool { return !slices.Contains(holders, id) })
	p.Up = func() ([]peer.ID, bool) { return up, all }
	return p.Find(ctx, c, holders)
}

// Find is like FromHolders, but goes on to the other members.
func (p Peers) Find(ctx context.Context, c cid.Cid, holders []peer.ID) (blocks.Block, error) {
	b, _, err := p.search(ctx, c, holders, "")
	return b, err
}
