package blocktransfer

import (
	"context"
	"iter"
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

// Search is like Find, and also returns the peer that had the block.
func (p Peers) Search(ctx context.Context, c cid.Cid, holders []peer.ID) (blocks.Block, peer.ID, error) {
	return p.search(ctx, c, holders, "")
}

// From yields those of the blocks that a peer has, verified.
func (p Peers) From(ctx context.Context, from peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
	return p.fetch(ctx, from, wanted)
}

// Available returns the other members that are not known to be down.
func (p Peers) Available() []peer.ID {
	up, _ := p.Up()
	return up
}
