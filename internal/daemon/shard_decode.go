package daemon

import (
	"cmp"
	"context"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/blocktransfer"
	"github.com/holdfast-ipfs/holdfast/internal/shard/decode"
)

func (d *Daemon) newDecoder() *decode.Decoder {
	return decode.New(decode.Deps{
		Self:       d.ID(),
		Health:     d.health.Peers,
		Pin:        d.state.Get,
		LocalBlock: func(ctx context.Context, c cid.Cid) ([]byte, error) { return d.node.LocalBlock(ctx, c) },
		Peers:      func() decode.Peers { return d.blockSources() },
		Name: func(id peer.ID) string {
			for _, view := range d.monitor.ViewOf(func(member peer.ID) bool { return member == id }) {
				return cmp.Or(view.Report.Name, id.String())
			}
			return id.String()
		},
	})
}

// verifyStripe test-decodes the stored parity of a stripe. The error matches decode.ErrParity if that is wrong.
func (d *Daemon) verifyStripe(ctx context.Context, stripe api.Stripe, progress func()) error {
	return d.decoder.Verify(ctx, stripe, progress)
}

func (d *Daemon) readStripes() blocktransfer.StripeReader {
	return d.decoder.NewSession(d.shardIndex.Locate).Read
}

func (d *Daemon) lostShards(c, root cid.Cid) string {
	return d.decoder.Describe(d.shardIndex.Lost(c, root))
}

func (d *Daemon) isUncoded(c cid.Cid) bool {
	pin, found, _ := d.state.Get(c) // the result is only a hint
	return found && (pin.Sharding == nil || pin.Sharding.Erasure == "")
}
