package adder

import (
	"context"
	"iter"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Store verifies blocks and writes them to the peers of a placement. It then calls pin with the peers that
// have them all, and protects the blocks from GC until that returns. options is for the choice of a peer
// that replaces a failed one. Store checks no quota.
//
// The error codes are those of Add, of blocks and of pin.
func (a *Adder) Store(ctx context.Context, placement api.Placement, options api.PinOptions, blocks iter.Seq2[api.Block, error],
	pin func(holders []peer.ID) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ctx, release, err := a.lease(ctx)
	if err != nil {
		return api.Errorf(api.CodeOf(err), "protect the blocks from garbage collection: %w", err)
	}
	defer release()
	params := api.AddParams{PinOptions: options}
	memory, err := a.reserve(ctx, params)
	if err != nil {
		return err
	}
	defer memory.close()
	s := a.newSink(plan{params: params, wall: a.deps.Wall}, memory)
	defer func() {
		cancel()
		s.close()
	}()
	s.placed, s.minimum = true, max(placement.Min, 1)
	for _, id := range placement.Peers {
		s.open(ctx, id)
	}
	if err := s.putVerified(ctx, blocks); err != nil {
		return uploadError(ctx, err)
	}
	holders, err := s.finish(ctx)
	if err == nil {
		err = pin(holders)
	}
	if err == nil && len(s.close()) == 0 { // INV-KEPT
		return api.Errorf(api.CodeUnknownOutcome, "every peer that received the blocks restarted or disconnected before the pins were made; send them again")
	}
	return err
}

func (s *sink) putVerified(ctx context.Context, blocks iter.Seq2[api.Block, error]) error {
	if err := s.check(ctx); err != nil {
		return err
	}
	for block, err := range blocks {
		if err != nil {
			return err
		}
		s.memory.request.ChargeBody(bodyFactor, bodyAllowance)
		if sum, err := block.Cid.Prefix().Sum(block.Data); err != nil || !sum.Equals(block.Cid.Cid) {
			return api.Errorf(api.CodeInvalid, "block %s does not match its CID", block.Cid)
		}
		if err := s.put(ctx, block.Cid.Cid, block.Data); err != nil {
			return err
		}
	}
	return nil
}
