package asking

import (
	"context"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
	"github.com/holdfast-ipfs/holdfast/internal/storage/packloss"
	"github.com/holdfast-ipfs/holdfast/state"
)

// unfinished are the statuses of a holder without a complete copy.
const unfinished = api.StatusPinQueued | api.StatusPinning | api.StatusPinError | api.StatusUnexpectedlyUnpinned

// LastCopies yields, once each, the pins of the given unreachable peers for which no other live
// peer has a complete copy. Pins of which those peers are known to have no block are omitted, and so
// are coded shards and roots of sharded pins that the other peers can rebuild, and the shards of removed pins.
//
// It reads only their allocations and the other peers' unfinished pins, so it stays cheap when most
// pins have other copies. A peer that cannot list all its unfinished pins is asked about each pin that depends on it.
func (c *Statuses) LastCopies(ctx context.Context, of []peer.ID) iter.Seq2[api.Pin, error] {
	return func(yield func(api.Pin, error) bool) {
		var shards []api.Pin
		isLeftover := c.leftovers()
		for pin, err := range c.withoutLiveCopy(ctx, of) {
			if err == nil && (!slices.ContainsFunc(of, func(id peer.ID) bool { return c.peers.MayHave(id, pin) }) || isLeftover(pin)) {
				continue
			}
			if err == nil && layout.Of(pin).Derived() {
				shards = append(shards, pin)
			} else if !yield(pin, err) || err != nil {
				return
			}
			if len(shards) == stripesPerQuery {
				if !c.yieldUnrebuildable(ctx, shards, of, yield) {
					return
				}
				shards = nil
			}
		}
		c.yieldUnrebuildable(ctx, shards, of, yield)
	}
}

// leftovers returns a function that reports whether a pin is a shard that no pin, build or add uses. Its blocks are
// like those of an unpinned whole copy. After an error, a shard counts as used.
func (c *Statuses) leftovers() func(api.Pin) bool {
	bases := sync.OnceValues(func() (map[string]bool, error) {
		layouts := map[string]bool{}
		for pin, err := range c.state.ShardedPins() {
			if err != nil {
				return nil, err
			}
			layouts[pin.Sharding.Base] = true
		}
		return layouts, nil
	})
	return func(pin api.Pin) bool {
		if !pin.IsShard() {
			return false
		}
		// An add turns its lease into a pin, so that is read second.
		if lease, err := c.state.Record(state.RecordKey{Kind: state.ShardLeaseKind, Name: pin.ShardOf}); err != nil || lease.Revision != 0 {
			return false
		}
		if _, owned, err := c.state.PinOfLayout(pin.ShardOf); err != nil || owned {
			return false
		}
		used, err := bases()
		return err == nil && !used[pin.ShardOf]
	}
}

// stripesPerQuery is the number of stripes that LastCopies asks about at once.
const stripesPerQuery = 128

// yieldUnrebuildable yields the pins that cannot be rebuilt without the given peers.
func (c *Statuses) yieldUnrebuildable(ctx context.Context, shards []api.Pin, of []peer.ID, yield func(api.Pin, error) bool) (more bool) {
	rebuildable, err := layout.Rebuildable(ctx, c.state, statusquery.Over(c), shards, of...)
	if err != nil {
		yield(api.Pin{}, err)
		return false
	}
	for _, shard := range shards {
		if !rebuildable[shard.Cid] && !yield(shard, nil) {
			return false
		}
	}
	return true
}

// withoutLiveCopy yields the pins allocated to the given peers that no other live peer has completely.
func (c *Statuses) withoutLiveCopy(ctx context.Context, of []peer.ID) iter.Seq2[api.Pin, error] {
	members := c.peers.Members()
	live := slices.DeleteFunc(slices.Clone(members), func(id peer.ID) bool {
		view, known := c.peers.View(id)
		lost := known && view.State.Lost()
		if id == c.cfg.Self { // this peer is up, but its IPFS node may be down
			lost = known && view.State == api.PeerNodeDown
		}
		return lost || slices.Contains(of, id)
	})
	return func(yield func(api.Pin, error) bool) {
		checked, unchecked := c.probeHolders(ctx, live)
		var batch []api.Pin
		for pin, err := range c.withoutListedCopy(ctx, of, checked) {
			if err == nil && slices.ContainsFunc(unchecked, pin.AllocatedTo) {
				batch = append(batch, pin)
			} else if !yield(pin, err) || err != nil {
				return
			}
			if len(batch) == statusBatch {
				if !c.yieldUnconfirmed(ctx, batch, unchecked, yield) {
					return
				}
				batch = nil
			}
		}
		c.yieldUnconfirmed(ctx, batch, unchecked, yield)
	}
}

// probeHolders separates the peers that can list all their unfinished pins from those that are checking their
// packs, are searching for the pins of a lost disk, or do not answer.
func (c *Statuses) probeHolders(ctx context.Context, holders []peer.ID) (checked, unchecked []peer.ID) {
	failed := make([]error, len(holders))
	var wg sync.WaitGroup
	for i, id := range holders {
		wg.Go(func() {
			begun := time.Now()
			for _, failed[i] = range c.listHolder(ctx, id, packloss.Probe()) {
				break
			}
			c.peers.Unanswered(ctx, id, begun, failed[i])
		})
	}
	wg.Wait()
	for i, id := range holders {
		if failed[i] == nil {
			checked = append(checked, id)
		} else {
			unchecked = append(unchecked, id)
		}
	}
	return checked, unchecked
}

// yieldUnconfirmed yields the pins that none of the holders has completely when it is asked by CID.
func (c *Statuses) yieldUnconfirmed(ctx context.Context, pins []api.Pin, holders []peer.ID, yield func(api.Pin, error) bool) (more bool) {
	infos := statusquery.Over(c).Holdings(ctx, pins...)
	if ctx.Err() != nil {
		yield(api.Pin{}, ctx.Err())
		return false
	}
	for i, pin := range pins {
		reports := copies.In(infos[i])
		keeps := func(id peer.ID) bool { return pin.AllocatedTo(id) && reports.Holder(id).Keeps(pin) }
		if !slices.ContainsFunc(holders, keeps) && !yield(pin, nil) {
			return false
		}
	}
	return true
}

// withoutListedCopy is withoutLiveCopy for live peers that have every pin that they do not list as unfinished.
func (c *Statuses) withoutListedCopy(ctx context.Context, of, live []peer.ID) iter.Seq2[api.Pin, error] {
	return func(yield func(api.Pin, error) bool) {
		for i, id := range of {
			for pin, err := range c.state.Select(ctx, api.PinFilter{Peer: id}) {
				if err == nil && (slices.ContainsFunc(live, pin.AllocatedTo) || slices.ContainsFunc(of[:i], pin.AllocatedTo)) {
					continue
				}
				if !yield(pin, err) || err != nil {
					return
				}
			}
		}
		for info, err := range c.StatusAll(ctx, api.StatusQuery{Filter: unfinished, Holdings: true}) {
			var pin api.Pin
			exists := false
			if err == nil {
				pin, exists, err = c.state.Get(info.Cid.Cid)
			}
			if err == nil && (!exists || !slices.ContainsFunc(of, pin.AllocatedTo) || !onlyAmong(pin, live, info)) {
				continue
			}
			if !yield(pin, err) || err != nil {
				return
			}
		}
		if c.yieldUnproven(of, live, yield) && ctx.Err() != nil {
			yield(api.Pin{}, ctx.Err())
		}
	}
}

// yieldUnproven yields the pins of the given peers whose live holders have all failed storage proofs.
func (c *Statuses) yieldUnproven(of, live []peer.ID, yield func(api.Pin, error) bool) (more bool) {
	reported := map[api.Cid]bool{}
	for _, doubt := range c.peers.Doubts() {
		pin, exists, err := c.state.Get(doubt.Cid.Cid)
		if err == nil {
			alive := slices.DeleteFunc(slices.Clone(live), func(id peer.ID) bool { return !pin.AllocatedTo(id) })
			doubted := c.peers.Doubted(pin.Cid, alive)
			if !exists || reported[pin.Cid] || len(doubted) == 0 || len(doubted) < len(alive) || !slices.ContainsFunc(of, pin.AllocatedTo) {
				continue
			}
		}
		if reported[pin.Cid] = true; !yield(pin, err) || err != nil {
			return false
		}
	}
	return true
}

// onlyAmong reports whether pin has live holders and all of them appear in info, which lists only
// the peers without a complete copy.
func onlyAmong(pin api.Pin, live []peer.ID, info api.GlobalPinInfo) bool {
	holders, reports := 0, copies.In(info)
	for _, id := range live {
		if !pin.AllocatedTo(id) {
			continue
		}
		if holder := reports.Holder(id); holder.State() == copies.Absent || holder.Keeps(pin) {
			return false
		}
		holders++
	}
	return holders > 0
}
