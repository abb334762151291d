package proving

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// challengeInterval is the mean time between this peer's challenges. Each costs both sides a few blocks.
const challengeInterval = time.Minute

// Run periodically challenges other holders of this peer's pins until ctx is cancelled.
func (p *Prover) Run(ctx context.Context) {
	for backoff.Sleep(ctx, challengeInterval/2+rand.N(challengeInterval)) {
		if err := p.round(ctx); err != nil && ctx.Err() == nil {
			p.deps.Logger.Debug("storage proof round failed", "err", err)
		}
	}
}

// round sends one challenge: a retry of the oldest failure if one is due, otherwise for a random pin.
func (p *Prover) round(ctx context.Context) error {
	holder, c, again := p.failed.oldest()
	if !again {
		pin, found, err := p.randomPin(p.deps.Self)
		if err != nil || !found {
			return err
		}
		others := slices.DeleteFunc(p.deps.Peers.Members(), func(id peer.ID) bool { return id == p.deps.Self || !pin.AllocatedTo(id) })
		if len(others) == 0 {
			return nil
		}
		_, _, err = p.challenge(ctx, pin, p.newChallenge(ctx, pin), []peer.ID{others[rand.IntN(len(others))]})
		return err
	}
	pin, exists, err := p.deps.State.Get(c.Cid)
	if err != nil {
		return err
	}
	if !exists || !pin.AllocatedTo(holder) || !slices.Contains(p.deps.Peers.Members(), holder) {
		p.failed.record(holder, c, passed, "") // the peer no longer has to hold it
		return nil
	}
	if _, _, err = p.challenge(ctx, pin, p.newChallenge(ctx, pin), []peer.ID{holder}); err != nil {
		p.failed.record(holder, c, inconclusive, "") // no blocks to compare with; retry other failures first
	}
	return err
}
