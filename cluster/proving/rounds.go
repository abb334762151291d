package proving

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// interval is between two questions of a peer: it costs each side a few blocks.
const interval = time.Minute

// Run asks other peers about pins that this one has, too, one after the other, until ctx
// ends.
func (p *Prover) Run(ctx context.Context) {
	for backoff.Sleep(ctx, interval/2+rand.N(interval)) {
		if err := p.round(ctx); err != nil && ctx.Err() == nil {
			p.deps.Logger.Debug("no peer was asked to show a pin", "err", err)
		}
	}
}

// round asks one peer about one pin: about that which it could not show the longest time
// ago, if there is one.
func (p *Prover) round(ctx context.Context) error {
	holder, c, again := p.failed.oldest()
	if !again {
		pin, found, err := p.anyPin(p.deps.Self)
		if err != nil || !found {
			return err
		}
		others := slices.DeleteFunc(p.deps.Peers.Members(), func(id peer.ID) bool { return id == p.deps.Self || !pin.AllocatedTo(id) })
		if len(others) == 0 {
			return nil
		}
		_, _, err = p.ask(ctx, pin, p.anywhere(ctx, pin), []peer.ID{others[rand.IntN(len(others))]})
		return err
	}
	pin, exists, err := p.deps.State.Get(c.Cid)
	if err != nil {
		return err
	}
	if !exists || !pin.AllocatedTo(holder) || !slices.Contains(p.deps.Peers.Members(), holder) {
		p.failed.note(holder, c, honest, "") // it need not have it any more
		return nil
	}
	if _, _, err = p.ask(ctx, pin, p.anywhere(ctx, pin), []peer.ID{holder}); err != nil {
		p.failed.note(holder, c, silent, "") // nobody has the blocks to compare: it is others' turn
	}
	return err
}
