package blocktransfer

import (
	"context"
	"slices"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Gather fetches blocks of unrelated pins. It asks one peer after another for all that are still missing,
// beginning with the holders of the pins, and calls deliver for each block until that returns false.
// It decodes the rest if they are in stripes.
// certain reports that every other member has answered, so none has a block that was not delivered.
func (p Peers) Gather(ctx context.Context, wanted []cid.Cid, pins []api.Cid, deliver func(blocks.Block) bool) (certain bool) {
	var holders []peer.ID
	for _, pin := range pins {
		for _, id := range p.Holders(pin) {
			if !slices.Contains(holders, id) {
				holders = append(holders, id)
			}
		}
	}
	up, certain := p.Up()
	missing := slices.Clone(wanted)
	for _, from := range slices.Concat(p.searchOrder(up, holders, "")...) {
		if len(missing) == 0 {
			break
		}
		for b, err := range p.fetch(ctx, from, slices.Clone(missing)) {
			if err != nil {
				certain = false
				break
			}
			if missing = slices.DeleteFunc(missing, b.Cid().Equals); !deliver(b) {
				return false
			}
		}
	}
	if len(missing) > 0 && p.Stripes != nil && p.Stripes()(ctx, missing, deliver) != nil {
		return false
	}
	return certain
}
