package sharding

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	// reportDelay is how long the peers' reports may take to show a write, or to reach a new leader.
	reportDelay = 3 * time.Second
	// smallestShard is the size to which a shard is reduced when the peers are nearly full.
	smallestShard = 4 << 20
)

// recentWrites has the shards that the free space in their holders' reports may not reflect yet.
type recentWrites struct {
	mu     sync.Mutex
	writes []write
}

type write struct {
	holders []peer.ID
	bytes   uint64
	at      time.Time
}

func (r *recentWrites) add(holders []peer.ID, bytes uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.writes = append(r.writes, write{holders, bytes, time.Now()})
}

func (r *recentWrites) byPeer() map[peer.ID]uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.writes = slices.DeleteFunc(r.writes, func(w write) bool { return time.Since(w.at) >= reportDelay })
	bytes := map[peer.ID]uint64{}
	for _, w := range r.writes {
		for _, id := range w.holders {
			bytes[id] += w.bytes
		}
	}
	return bytes
}

// place chooses the holders of the next shard or stripe. If it would get too few, it waits for current reports.
func (l *Leader) place(ctx context.Context, req ops.PlaceShardRequest) (ops.ShardPlacement, error) {
	req.Options = api.PinOptions{Require: l.Defaults.Require, Avoid: l.Defaults.Avoid}.Under(req.Options)
	if width := req.Options.Erasure.Width(); width > 0 {
		req.Options.ReplicationFactorMin, req.Options.ReplicationFactorMax = width, width
	}
	for start := time.Now(); ; {
		candidates, undecided := l.Pins.Look(nil)
		recent, tight := l.written.byPeer(), false
		for i := range candidates {
			c := &candidates[i]
			c.Coming, c.Garbage = recent[c.ID], 0 // a stream of blocks cannot wait for GC
			tight = tight || c.Coming > 0 && c.Left() < 2*smallestShard
		}
		placement, err := choose(candidates, l.Defaults.SpreadBy, req)
		mayImprove := err != nil && undecided || tight && len(placement.Peers) < req.Options.ReplicationFactorMax
		if !mayImprove || time.Since(start) > reportDelay || !backoff.Sleep(ctx, reportDelay/10) {
			return placement, err
		}
	}
}

// choose returns the holders of a shard, and a size that leaves most of their space free. Small peers thus fill
// evenly, and concurrent writes still fit.
func choose(candidates []allocator.Candidate, spreadBy []string, req ops.PlaceShardRequest) (ops.ShardPlacement, error) {
	placeholder, err := cid.V1Builder{Codec: cid.Raw, MhType: multihash.SHA2_256}.Sum([]byte(rand.Text()))
	if err != nil {
		return ops.ShardPlacement{}, err
	}
	peers, request := allocator.NewPeers(candidates, spreadBy), requestFor(placeholder, req.Options)
	request.Probe, request.Affinity = true, leastLoaded(candidates, req)
	smallest := min(smallestShard, req.Options.ShardLimit())
	request.Bytes = smallest + smallest/8 // with its manifest
	decision, err := peers.Place(request)
	if err != nil && slices.ContainsFunc(candidates, func(c allocator.Candidate) bool { return c.Used > 0 && !c.HasRoom(&request) }) {
		err = api.Errorf(api.CodeNoSpace, "a shard needs %s with at least %s free; free space ('cluster-ctl ipfs gc'), or add peers",
			english.Plural(request.Min, "usable peer", ""), api.Bytes(request.Room()))
	}
	if code := req.Options.Erasure; code != "" {
		decision, err = forStripe(code, decision, err)
		if others := without(candidates, req.Failed); err == nil && len(others) < len(candidates) { // whatever the spread
			if placement, err := choose(others, spreadBy, req); err == nil {
				return placement, nil
			}
		}
	}
	bytes := req.Options.ShardLimit()
	for _, c := range candidates {
		if slices.Contains(decision.Allocations, c.ID) {
			bytes = min(bytes, c.Left()/4, cmp.Or(c.Most-c.Most/8, bytes))
		}
	}
	return ops.ShardPlacement{Peers: decision.Allocations, Bytes: max(bytes, smallest)}, err
}

func requestFor(c cid.Cid, o api.PinOptions) allocator.Request {
	return allocator.Request{Cid: c, Min: o.ReplicationFactorMin, Max: o.ReplicationFactorMax, Require: o.Require, Avoid: o.Avoid, SpreadBy: o.SpreadBy}
}

// leastLoaded orders the peers by the part of their space that the layout has taken, so that it is spread over
// all of them and they fill up together. The first shard is left to the allocator's score.
func leastLoaded(candidates []allocator.Candidate, req ops.PlaceShardRequest) (ids []peer.ID) {
	if len(req.Placed) == 0 {
		return nil
	}
	load := map[peer.ID]float64{}
	for _, c := range candidates {
		if !slices.Contains(req.Failed, c.ID) {
			ids, load[c.ID] = append(ids, c.ID), float64(req.Placed[c.ID.String()]+1)/float64(c.Left()+1)
		}
	}
	slices.SortFunc(ids, func(a, b peer.ID) int { return cmp.Compare(load[a], load[b]) })
	return ids
}

// inherit returns the options of a shard with the replication and placement of from. A pin on every peer
// leaves the replication as it is, and a shard of a stripe has one copy.
func inherit(pin api.Pin, from api.PinOptions) api.PinOptions {
	shard := pin.PinOptions
	if pin.Stripe != nil {
		shard.ReplicationFactorMin, shard.ReplicationFactorMax = 1, 1
	} else if from.ReplicationFactorMin != api.Everywhere {
		shard.ReplicationFactorMin, shard.ReplicationFactorMax = from.ReplicationFactorMin, from.ReplicationFactorMax
	}
	shard.Require, shard.Avoid, shard.SpreadBy, shard.Priority = from.Require, from.Avoid, from.SpreadBy, from.Priority
	if pin.Stripe != nil && len(pin.Allocations) > 1 && pin.Priority == api.PriorityHigh { // repair has raised it for a rebuild
		shard.Priority = pin.Priority
	}
	return shard
}

func (l *Leader) pinShard(ctx context.Context, req ops.PinShardRequest) (api.Pin, error) {
	err := l.extend(ctx, req.Layout, req.Cid, func() (agreement.Command, error) {
		shard, err := l.newShard(req, nil)
		return state.PinCommand{Pin: shard, At: l.Wall()}, err
	})
	if err != nil {
		return api.Pin{}, err
	}
	l.written.add(req.Holders, req.Options.ShardSize)
	shard, exists, err := l.State.Get(req.Cid.Cid)
	if err == nil && !exists {
		err = errAbandoned()
	}
	return shard, err
}

// extend commits the command that adds a shard, or the stripe that begins with it, if the layout admits it. It locks
// the layout's pin, so that reportBuild does not count the shards in between.
func (l *Leader) extend(ctx context.Context, layout string, id api.Cid, command func() (agreement.Command, error)) error {
	root, _, err := l.State.PinOfLayout(layout)
	if err != nil {
		return err
	}
	return l.update(ctx, cmp.Or(root.Cid, id), func(locked api.Pin) (agreement.Command, error) {
		if isNew, err := l.admit(layout, id, locked.Sharding.Target()); !isNew {
			return nil, err
		}
		return command()
	})
}

// admit reports whether a layout takes a new shard. Without an error, false means that an earlier attempt has pinned it.
// target is that of the layout's pin, or nil during an add.
func (l *Leader) admit(layout string, id api.Cid, target *api.Sharding) (bool, error) {
	current, exists, err := l.State.Get(id.Cid)
	if err != nil {
		return false, err
	}
	// The late shard of an overtaken builder would stay as long as the pin (INV-SWEPT).
	if !exists && target != nil && (target.Layout != layout || target.Shards > 0) {
		return false, errAbandoned()
	}
	if used, err := l.inUse(layout); err != nil || !used || exists && current.ShardOf != layout {
		return false, cmp.Or(err, errAbandoned())
	}
	return !exists, nil
}

// newShard returns the pin of a shard. stripe may be nil.
func (l *Leader) newShard(req ops.PinShardRequest, stripe *api.Stripe) (api.Pin, error) {
	shard := api.Pin{Cid: req.Cid, Type: api.TypeShard, ShardOf: req.Layout, Stripe: stripe, MaxDepth: -1,
		PinOptions: api.PinOptions{Mode: api.ModeRecursive, ShardSize: req.Options.ShardSize}}
	shard.PinOptions = inherit(shard, req.Options)
	if root, exists, err := l.State.PinOfLayout(req.Layout); err != nil {
		return shard, err
	} else if exists { // its options may have changed since the build began, and been passed down already
		shard.PinOptions = inherit(shard, root.PinOptions)
	}
	for _, id := range req.Holders {
		if _, member, _ := l.State.Member(id); member {
			shard.Allocations = append(shard.Allocations, id)
		}
	}
	if len(shard.Allocations) == 0 {
		return shard, api.Errorf(api.CodeUnavailable, "the peers that a shard was written to have since been removed; try again")
	}
	return shard, nil
}

func errAbandoned() error {
	return api.Errorf(api.CodeConflict, "the shards were given up, because their pin has changed or the leader lost contact with this peer; try again")
}
