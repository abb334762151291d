package rebalance

import (
	"cmp"
	"context"
	"iter"
	"log/slog"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/relocate"
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/internal/shard/siblings"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Pins lists the peers that can hold replicas. See leading.Pins.
type Pins interface {
	Look(excluded map[peer.ID]bool) (candidates []allocator.Candidate, undecided bool)
	Peers(excluded map[peer.ID]bool) *allocator.Peers
}

// Statuses streams one peer's pin statuses. See leading.Statuses.
type Statuses interface {
	StatusesAt(context.Context, peer.ID, api.StatusQuery) iter.Seq2[api.PinInfo, error]
}

// Rebalancer runs rebalances on the leader. The caller sets all fields but Totals and Progress.
type Rebalancer struct {
	Threshold float64 // start a rebalance if a peer's used fraction exceeds the cluster's by this much; 0: never
	State     *state.Pinset
	Pins      Pins
	Statuses  Statuses
	Peers     *peers.Peers
	Agreement *agreement.Agreement
	Relocator *relocate.Relocator
	Logger    *slog.Logger

	Totals   mover.Totals
	Progress Progress
}

// Source returns the source of the rebalance's moves for a new leadership term.
func (r *Rebalancer) Source() mover.Source {
	return &source{Rebalancer: r, retryDelay: relocate.RoundPause}
}

// EndTerm discards the progress of the term that has ended.
func (r *Rebalancer) EndTerm() { r.Progress.set(nil, nil, "") }

// Rebalance plans, starts or cancels a rebalance, and returns its status.
func (r *Rebalancer) Rebalance(ctx context.Context, req api.RebalanceRequest) (api.Rebalance, error) {
	if err := r.Agreement.Leads(); err != nil {
		return api.Rebalance{}, err
	}
	order := r.State.Rebalance()
	switch {
	case req.Begin && req.Cancel || req.Plan && (req.Begin || req.Cancel):
		return api.Rebalance{}, api.Errorf(api.CodeInvalid, "a rebalance request can only do one of plan, start and cancel")
	case req.Plan:
		out, _, err := r.plan(ctx)
		return out, err
	case req.Begin && !order.Running():
		if err := r.Agreement.Allowed(state.SetRebalanceCommand{}); err != nil {
			return api.Rebalance{}, err
		}
		out, shares, err := r.plan(ctx)
		if err != nil || len(shares) == 0 {
			return out, err
		}
		next := api.RebalanceOrder{Since: relocate.NextOrderTime(r.Peers.Now(), order.Since), Shares: shares}
		if err := r.begin(ctx, next, order); err != nil {
			return api.Rebalance{}, err
		}
	case req.Cancel && order.Running():
		if err := r.end(ctx, order, "cancelled"); err != nil {
			return api.Rebalance{}, err
		}
	}
	return r.status(), nil
}

// begin commits the start of a rebalance, unless another has started since last.
func (r *Rebalancer) begin(ctx context.Context, next, last api.RebalanceOrder) error {
	_, err := r.Agreement.Propose(ctx, state.SetRebalanceCommand{Rebalance: next, Expect: last.Since})
	if err == nil {
		r.Logger.Info("rebalance started", "peers_too_full", len(next.Shares))
	}
	return err
}

// end commits the end of a rebalance, unless a newer one has replaced it.
func (r *Rebalancer) end(ctx context.Context, order api.RebalanceOrder, why string) error {
	ended := api.RebalanceOrder{Since: order.Since, Ended: relocate.NextOrderTime(r.Peers.Now(), order.Since)}
	_, err := r.Agreement.Propose(ctx, state.SetRebalanceCommand{Rebalance: ended, Expect: order.Since})
	if err == nil {
		r.Logger.Info("rebalance ended", "why", why)
	}
	return err
}

func (r *Rebalancer) status() api.Rebalance {
	order := r.State.Rebalance()
	out := api.Rebalance{Running: order.Running(), Since: relocate.TimeOrNil(order.Since), Ended: relocate.TimeOrNil(order.Ended)}
	if out.Running {
		out.PinsToMove, out.BytesToMove, out.Note = r.Progress.Get()
		if r.Peers.Paused() {
			out.Note = "waiting for maintenance to end"
		}
	}
	out.Peers = r.peerLevels(allocator.NewBalance(r.Pins.Peers(nil)).Levels(), nil)
	return out
}

// peerLevels returns the current and, if then is not nil, the planned usage of each peer, fullest first.
func (r *Rebalancer) peerLevels(now, then []allocator.Level) []api.PeerLevel {
	out := make([]api.PeerLevel, 0, len(now))
	for i, level := range now {
		one := api.PeerLevel{Peer: level.ID, PeerName: r.Peers.NameOf(level.ID), UsedBytes: level.Used, CapacityBytes: level.Capacity}
		if then != nil {
			one.PlannedBytes = &then[i].Used
		}
		out = append(out, one)
	}
	slices.SortStableFunc(out, func(a, b api.PeerLevel) int {
		return cmp.Compare(float64(b.UsedBytes)/float64(b.CapacityBytes), float64(a.UsedBytes)/float64(a.CapacityBytes))
	})
	return out
}

// plan simulates a rebalance and returns the bytes that each overfull peer would keep. Only those
// peers are queried for their pins.
func (r *Rebalancer) plan(ctx context.Context) (api.Rebalance, []api.Share, error) {
	if _, undecided := r.Pins.Look(nil); undecided {
		return api.Rebalance{}, nil, api.Errorf(api.CodeUnavailable,
			"some peers have not reported their disk usage yet; try again in a few seconds, or see 'cluster-ctl peers ls'")
	}
	balance := allocator.NewBalance(r.Pins.Peers(nil))
	stocks := map[peer.ID]*sizeHistogram{}
	for _, level := range balance.Levels() {
		if balance.Surplus(level.ID) == 0 || !r.Peers.Rests(level.ID).Until.IsZero() {
			continue
		}
		s, err := r.readSizes(ctx, level.ID, api.RebalanceOrder{})
		if err != nil {
			return api.Rebalance{}, nil, err
		}
		stocks[level.ID] = s
		balance.Holds(level.ID, s.total)
	}
	before := balance.Levels()
	var shares []api.Share
	for _, level := range before {
		if s := stocks[level.ID]; s != nil {
			if over := min(balance.Surplus(level.ID), s.total); over > 0 {
				shares = append(shares, api.Share{Peer: level.ID, Bytes: s.total - over})
				balance.GivesOnly(level.ID)
			}
		}
	}
	pins, bytes := uint64(0), uint64(0)
	out := api.Rebalance{PinsToMove: &pins, BytesToMove: &bytes}
	order, start := api.RebalanceOrder{Since: r.Peers.Now(), Shares: shares}, time.Now()
	for _, share := range shares {
		s := stocks[share.Peer]
		err := r.forEachMovable(ctx, share.Peer, order, s, s.total-share.Bytes, func(pin api.Pin, size uint64) (gone, more bool) {
			if _, gone = balance.Give(r.allocationRequest(pin), share.Peer, size); gone {
				pins, bytes = pins+1, bytes+size
			}
			out.Partly = time.Since(start) > relocate.PlanTimeout
			return gone, !out.Partly
		})
		if err != nil {
			return api.Rebalance{}, nil, err
		}
	}
	out.Peers = r.peerLevels(before, balance.Levels())
	if pins == 0 {
		out.Note = "the peers are as balanced as their pins allow; nothing to move"
		return out, nil, nil
	}
	return out, shares, nil
}

func (r *Rebalancer) allocationRequest(pin api.Pin) allocator.Request {
	return allocator.Request{Cid: pin.Cid.Cid, Min: pin.ReplicationFactorMin, Max: pin.ReplicationFactorMax, Have: pin.Allocations,
		Named: pin.UserAllocations, Require: pin.Require, Avoid: pin.Avoid, SpreadBy: pin.SpreadBy, Siblings: siblings.Holders(r.State, pin)}
}
