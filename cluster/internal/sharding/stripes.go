package sharding

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
	"github.com/holdfast-ipfs/holdfast/state"
)

// StripeRequest returns the request that shows whether the stripes of a pin can be placed. See CheckStripe.
func StripeRequest(id api.Cid, options api.PinOptions, code api.Erasure) allocator.Request {
	request := requestFor(id.Cid, options)
	request.Min, request.Max, request.Bytes, request.Probe = code.Width(), code.Width(), api.MinShardSize, true
	return request
}

// CheckMembers refuses a code with more shards than the cluster has peers.
func CheckMembers(code api.Erasure, peers int) error {
	if peers < code.Width() {
		return api.Errorf(api.CodeNotEnoughPeers, "erasure code %s needs %d peers, but the cluster has %d; add peers, or choose a code with fewer shards",
			code, code.Width(), peers)
	}
	return nil
}

// CheckStripe explains why the allocator's result is no placement for a stripe, or returns nil.
func CheckStripe(code api.Erasure, err error) error {
	if errors.Is(err, api.ErrNotEnoughPeers) {
		return api.Errorf(api.CodeNotEnoughPeers, "erasure code %s needs %d usable peers, but too many are down, draining, full or excluded by tags"+
			"; start or add peers ('cluster-ctl peers ls' lists them), or choose a code with fewer shards", code, code.Width())
	}
	return err
}

// forStripe checks a placement and shuffles it, so that no peer has only parity, which is rarely read.
func forStripe(code api.Erasure, decision allocator.Decision, err error) (allocator.Decision, error) {
	ids := decision.Allocations
	rand.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	return decision, CheckStripe(code, err)
}

func without(candidates []allocator.Candidate, ids []peer.ID) []allocator.Candidate {
	return slices.DeleteFunc(slices.Clone(candidates), func(c allocator.Candidate) bool { return slices.Contains(ids, c.ID) })
}

// checkPeers fails if the stripes of a pin cannot be placed now.
func (l *Leader) checkPeers(ctx context.Context, pin api.Pin, code api.Erasure) error {
	if members, _ := l.Pins.Look(nil); len(members) < code.Width() {
		return CheckMembers(code, len(members))
	}
	pin.Erasure, pin.ShardSize = code, api.MinShardSize
	_, err := l.place(ctx, ops.PlaceShardRequest{Options: pin.PinOptions})
	return err
}

func (l *Leader) pinStripe(ctx context.Context, req ops.PinStripeRequest) error {
	ids := req.Stripe.Shards
	if len(ids) == 0 || len(req.Holders) != len(ids) || len(req.Sizes) != len(ids) {
		return api.Errorf(api.CodeInvalid, "each shard of a stripe needs a holder and a size")
	}
	err := l.extend(ctx, req.Layout, ids[0], func() (agreement.Command, error) {
		cmd := state.StripeCommand{At: l.Wall()}
		for i, id := range ids {
			req.Options.ShardSize = req.Sizes[i]
			shard, err := l.newShard(ops.PinShardRequest{Cid: id, Layout: req.Layout, Options: req.Options, Holders: req.Holders[i : i+1]}, &req.Stripe)
			if err != nil {
				return nil, err
			}
			cmd.Shards = append(cmd.Shards, shard)
		}
		return cmd, nil
	})
	if err == nil {
		l.written.add(req.Holders, slices.Max(req.Sizes))
	}
	return err
}

// everyStripe is everyShard for a coded layout.
func (l *Leader) everyStripe(ctx context.Context, layout api.Sharding, ok func(copies.Stripe) bool) (all bool, found uint64, _ error) {
	stripes, err := owner.Stripes(l.State.Shards(layout.Layout))
	for batch := range slices.Chunk(stripes, statusBatch/layout.Erasure.Width()) {
		summaries, err := copies.OfStripes(batch, l.State.Get, func(shards []api.Pin) []api.GlobalPinInfo {
			found += uint64(len(shards))
			return l.Ask.Holdings(ctx, shards...)
		})
		if err != nil || slices.ContainsFunc(summaries, func(s copies.Stripe) bool { return !ok(s) }) {
			return false, 0, err
		}
	}
	return err == nil, found, err
}

// stripesReady is shardsReady for a coded layout. A conversion needs every shard, and a new pin those of a write.
func (l *Leader) stripesReady(ctx context.Context, pin api.Pin, layout api.Sharding) (bool, error) {
	needed := layout.Erasure.Parity()
	if layout.State == api.ShardsBuilding {
		members, undecided := l.Pins.Look(nil) // after an import or a loss there may be fewer than the code needs
		members = slices.DeleteFunc(members, func(c allocator.Candidate) bool { return !c.Live && !undecided })
		needed = min(needed, max(1, pin.ReplicationFactorMin-1), max(0, len(members)-layout.Erasure.Data()))
	}
	ready, found, err := l.everyStripe(ctx, layout, func(s copies.Stripe) bool { return s.Survives() >= needed })
	return ready && found >= layout.Shards && ctx.Err() == nil, err
}
