package leading

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// PlanTimeout limits the computation of a preview, for which a caller is waiting.
const planTime = 10 * time.Second

// Rebalance returns the usage of the peers, after planning, starting or cancelling a rebalance if
// req says so. Errors: no_leader; invalid; unavailable, until all peers have reported their usage;
// unsupported, while the cluster has peers of an earlier version.
func (c *Duties) Rebalance(ctx context.Context, req api.RebalanceRequest) (api.Rebalance, error) {
	return rebalancer{c}.ask(ctx, req)
}

type rebalancer struct{ *Duties }

// Rebalance plans, starts or cancels a rebalance, and returns its status.
func (c rebalancer) ask(ctx context.Context, req api.RebalanceRequest) (api.Rebalance, error) {
	if err := c.agreement.Leads(); err != nil {
		return api.Rebalance{}, err
	}
	order := c.state.Rebalance()
	switch {
	case req.Begin && req.Cancel || req.Plan && (req.Begin || req.Cancel):
		return api.Rebalance{}, api.Errorf(api.CodeInvalid, "a rebalance request can only do one of plan, start and cancel")
	case req.Plan:
		out, _, err := c.plan(ctx)
		return out, err
	case req.Begin && !order.Running():
		if err := c.agreement.Allowed(state.SetRebalanceCommand{}); err != nil {
			return api.Rebalance{}, err
		}
		out, shares, err := c.plan(ctx)
		if err != nil || len(shares) == 0 {
			return out, err
		}
		next := api.RebalanceOrder{Since: later(c.peers.Now(), order.Since), Shares: shares}
		if err := c.begin(ctx, next, order); err != nil {
			return api.Rebalance{}, err
		}
	case req.Cancel && order.Running():
		if err := c.end(ctx, order, "cancelled"); err != nil {
			return api.Rebalance{}, err
		}
	}
	return c.status(), nil
}

// NextOrderTime returns now in whole seconds, but after last: an order's start time is its ID.
func later(now, last time.Time) time.Time {
	now = now.UTC().Truncate(time.Second)
	if !now.After(last) {
		return last.Add(time.Second)
	}
	return now
}

// begin commits a new order.
func (c rebalancer) begin(ctx context.Context, next, last api.RebalanceOrder) error {
	_, err := c.agreement.Propose(ctx, state.SetRebalanceCommand{Rebalance: next, Expect: last.Since})
	if err == nil {
		c.logger.Info("rebalance started", "peers_too_full", len(next.Shares))
	}
	return err
}

// end commits the end of an order, unless a newer one has replaced it.
func (c rebalancer) end(ctx context.Context, order api.RebalanceOrder, why string) error {
	ended := api.RebalanceOrder{Since: order.Since, Ended: later(c.peers.Now(), order.Since)}
	_, err := c.agreement.Propose(ctx, state.SetRebalanceCommand{Rebalance: ended, Expect: order.Since})
	if err == nil {
		c.logger.Info("rebalance ended", "why", why)
	}
	return err
}

func (c rebalancer) status() api.Rebalance {
	order := c.state.Rebalance()
	out := api.Rebalance{Running: order.Running(), Since: known(order.Since), Ended: known(order.Ended)}
	if out.Running {
		out.PinsToMove, out.BytesToMove, out.Note = c.balances.get()
		if c.peers.Paused() {
			out.Note = "waiting for maintenance to end"
		}
	}
	out.Peers = c.peerLevels(allocator.NewBalance(c.pins.Peers(nil)).Levels(), nil)
	return out
}

func known(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}

// peerLevels returns the current and, if then is not nil, the planned usage of each peer, fullest first.
func (c rebalancer) peerLevels(now, then []allocator.Level) []api.PeerLevel {
	out := make([]api.PeerLevel, 0, len(now))
	for i, level := range now {
		one := api.PeerLevel{Peer: level.ID, PeerName: c.peers.NameOf(level.ID), UsedBytes: level.Used, CapacityBytes: level.Capacity}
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
func (c rebalancer) plan(ctx context.Context) (api.Rebalance, []api.Share, error) {
	if _, undecided := c.pins.Look(nil); undecided {
		return api.Rebalance{}, nil, api.Errorf(api.CodeUnavailable, "some peers have not reported their disk usage yet; try again in a few seconds, or see 'cluster-ctl peers ls'")
	}
	balance := allocator.NewBalance(c.pins.Peers(nil))
	stocks := map[peer.ID]*sizeHistogram{}
	for _, level := range balance.Levels() {
		if balance.Surplus(level.ID) == 0 || !c.peers.Rests(level.ID).Until.IsZero() {
			continue
		}
		s, err := c.readSizes(ctx, level.ID, api.RebalanceOrder{})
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
	order, start := api.RebalanceOrder{Since: c.peers.Now(), Shares: shares}, time.Now()
	for _, share := range shares {
		s := stocks[share.Peer]
		err := c.forEachMovable(ctx, share.Peer, order, s, s.total-share.Bytes, func(pin api.Pin, size uint64) (gone, more bool) {
			if _, gone = balance.Give(allocationRequest(pin), share.Peer, size); gone {
				pins, bytes = pins+1, bytes+size
			}
			out.Partly = time.Since(start) > planTime
			return gone, !out.Partly
		})
		if err != nil {
			return api.Rebalance{}, nil, err
		}
	}
	out.Peers = c.peerLevels(before, balance.Levels())
	if pins == 0 {
		out.Note = "the peers are as balanced as their pins allow; nothing to move"
		return out, nil, nil
	}
	return out, shares, nil
}

func allocationRequest(pin api.Pin) allocator.Request {
	return allocator.Request{Cid: pin.Cid.Cid, Min: pin.ReplicationFactorMin, Max: pin.ReplicationFactorMax, Have: pin.Allocations,
		Require: pin.Require, Avoid: pin.Avoid, SpreadBy: pin.SpreadBy}
}
