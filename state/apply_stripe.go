package state

import (
	"bytes"
	"slices"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// stripe applies a StripeCommand. It writes nothing until every shard has passed its checks.
func (t *tx) stripe(op *statepb.StripeOp) (Result, error) {
	if !isWholeStripe(op.Shards) {
		return reject(api.CodeInvalid, "the shards of a stripe must be pinned together, in order and in one layout"), nil
	}
	pins := make([]*txPin, len(op.Shards))
	for i, pin := range op.Shards {
		c, err := cid.Cast(pin.Cid)
		if err != nil {
			return reject(api.CodeInvalid, "cannot pin an invalid CID: %w", err), nil
		}
		pins[i] = t.pins.findForWriting(c)
		if result, err := t.checkNewShard(pins[i], pin, op.Shards[:i]); result.Err != nil || err != nil {
			return result, err
		}
	}
	for i, pin := range op.Shards {
		if err := t.storePin(pins[i], nil, pin, nil, &op.At); err != nil {
			return Result{}, err
		}
	}
	return t.success(pins[0].c, op.Shards[0]), nil
}

func isWholeStripe(shards []*statepb.Pin) bool {
	return len(shards) > 0 && slices.EqualFunc(shards, shards[0].Stripe.GetShards(), func(pin *statepb.Pin, c []byte) bool {
		return bytes.Equal(pin.Cid, c) && bytes.Equal(pin.ShardOf, shards[0].ShardOf) && proto.Equal(pin.Stripe, shards[0].Stripe)
	})
}

// checkNewShard checks a shard of a StripeOp, given the earlier ones, which are not stored yet.
func (t *tx) checkNewShard(s *txPin, pin *statepb.Pin, earlier []*statepb.Pin) (Result, error) {
	if old, err := t.pins.stored(s); err != nil {
		return Result{}, err
	} else if old != nil {
		return conflict(s.c, 0, old.Revision), nil
	}
	if refused := t.checkPin(s.c, pin, nil, nil); refused != nil {
		return Result{Err: refused}, nil
	}
	if id, gone := findNonMember(pin, nil, t.members.all, t.g.numbers); gone {
		return Result{Err: errNonMember(s.c, id)}, nil
	}
	for _, sibling := range earlier {
		for _, id := range sibling.Allocations {
			if allocates(pin, peer.ID(id)) {
				return sharedHolder(s.c, peer.ID(id)), nil
			}
		}
	}
	return t.setSharding(s, nil, pin, nil)
}

// checkSiblings rejects a command's pin if it adds a holder that another shard of its stripe has (INV-STRIPE).
func (t *tx) checkSiblings(s *txPin, old, pin *statepb.Pin) (Result, error) {
	for _, data := range pin.Stripe.GetShards() {
		c, err := cid.Cast(data)
		if err != nil {
			return Result{}, err
		}
		sibling, err := t.pins.stored(t.pins.find(c))
		if err != nil {
			return Result{}, err
		}
		if sibling.GetStripe() == nil {
			continue
		}
		for _, number := range sibling.Holders {
			if id := t.peers.ids[number-1]; allocates(pin, id) && !slices.Contains(old.GetHolders(), number) {
				return sharedHolder(s.c, id), nil
			}
		}
	}
	return Result{}, nil
}

func allocates(pin *statepb.Pin, id peer.ID) bool {
	return slices.ContainsFunc(pin.Allocations, func(data []byte) bool { return peer.ID(data) == id })
}

func sharedHolder(c cid.Cid, id peer.ID) Result {
	return reject(api.CodeConflict, "cannot allocate shard %s to %s, which has another shard of its stripe", c, id)
}
