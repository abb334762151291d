package asking

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
)

// statusBatch is the number of pins per status request.
const statusBatch = 256

// statusSelected streams the statuses of the pins that q.Pins selects. It requests only those from
// the peers, so its cost is proportional to the result.
func (c *Statuses) statusSelected(ctx context.Context, q api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error] {
	return func(yield func(api.GlobalPinInfo, error) bool) {
		c.agreement.CatchUp(ctx)
		filter := q.Pins
		filter.After, filter.Limit = q.After, 0
		left := q.Limit
		size := func() int {
			if q.Filter == api.StatusUndefined && left > 0 {
				return min(left, statusBatch)
			}
			return statusBatch
		}
		emit := func(pins []api.Pin) bool {
			for _, info := range c.StatusOf(ctx, pins, q) {
				left--
				if !yield(info, nil) || left == 0 {
					return false
				}
			}
			return true
		}
		var batch []api.Pin
		for pin, err := range c.state.Select(ctx, filter) {
			if err = cmp.Or(err, ctx.Err()); err != nil {
				yield(api.GlobalPinInfo{}, err)
				return
			}
			if batch = append(batch, pin); len(batch) >= size() {
				if !emit(batch) {
					return
				}
				batch = batch[:0]
			}
		}
		emit(batch)
	}
}

// statusStuck is StatusAll for a filter that includes api.StatusStuck. That is a property of all
// holders of a pin together, so every status is read and the filter is applied here.
func (c *Statuses) statusStuck(ctx context.Context, q api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error] {
	return func(yield func(api.GlobalPinInfo, error) bool) {
		if q.Local {
			yield(api.GlobalPinInfo{},
				api.Errorf(api.CodeInvalid, "the filter 'stuck' needs the status of every holder and cannot be combined with 'local'"))
			return
		}
		all, sent := q, 0
		all.Filter, all.Limit = api.StatusUndefined, 0
		for info, err := range c.StatusAll(ctx, all) {
			if err != nil {
				yield(api.GlobalPinInfo{}, err)
				return
			}
			shown := q.Filter
			if c.isStuck(info) {
				shown |= unfinished | api.StatusClusterError | api.StatusPinned
				addRemovedHolders(info)
			}
			maps.DeleteFunc(info.PeerMap, func(_ string, short api.PinInfoShort) bool { return !short.Status.Match(shown) })
			if len(info.PeerMap) == 0 {
				continue
			}
			if sent++; !yield(info, nil) || sent == q.Limit {
				return
			}
		}
	}
}

// isStuck is false for a CID that is not in the pinset.
func (c *Statuses) isStuck(info api.GlobalPinInfo) bool {
	if !info.Stuck(time.Now()) {
		return false
	}
	_, exists := c.pinOf(info.Cid)
	return exists
}

// addRemovedHolders adds a status for each holder that is no longer a member.
func addRemovedHolders(info api.GlobalPinInfo) {
	for _, id := range info.Allocations {
		if _, member := info.PeerMap[id.String()]; !member {
			info.PeerMap[id.String()] = api.PinInfoShort{Status: api.StatusClusterError, Timestamp: time.Now(),
				Error: "the peer was removed from the cluster"}
		}
	}
}

// StatusAll streams the statuses that q selects, ordered by CID bytes. It merges the peers' ordered
// streams in constant memory.
func (c *Statuses) StatusAll(ctx context.Context, q api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error] {
	if q.Filter&api.StatusStuck != 0 {
		return c.statusStuck(ctx, q)
	}
	if len(q.Cids) > 0 {
		return c.statusEach(ctx, q)
	}
	if !q.Pins.SelectsAll() {
		return c.statusSelected(ctx, q)
	}
	return func(yield func(api.GlobalPinInfo, error) bool) {
		c.agreement.CatchUp(ctx)
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		m := c.newMerge(ctx, q)
		defer m.stop()
		doubts := c.peers.Doubts()
		for sent := 0; q.Limit == 0 || sent < q.Limit; {
			info, ok, err := m.next(ctx)
			if err != nil {
				yield(api.GlobalPinInfo{}, err)
				return
			}
			if !ok {
				return
			}
			if len(info.PeerMap) == 0 {
				continue
			}
			if peers.Mark(info, doubts); !yield(info, nil) {
				return
			}
			sent++
		}
	}
}

// statusEach streams the statuses of q.Cids, fetched in batches.
func (c *Statuses) statusEach(ctx context.Context, q api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error] {
	return func(yield func(api.GlobalPinInfo, error) bool) {
		c.agreement.CatchUp(ctx)
		for cids := range slices.Chunk(q.Cids, statusBatch) {
			infos, err := c.statusOfEach(ctx, cids, q)
			if err != nil {
				yield(api.GlobalPinInfo{}, err)
				return
			}
			for _, id := range cids {
				if info, ok := infos[id.KeyString()]; ok && !yield(info, nil) {
					return
				}
			}
		}
	}
}

// statusOfEach returns the statuses that q selects, keyed by Cid.KeyString. CIDs that are not in
// the pinset are rare and are fetched one by one.
func (c *Statuses) statusOfEach(ctx context.Context, cids []api.Cid, q api.StatusQuery) (map[string]api.GlobalPinInfo, error) {
	out := map[string]api.GlobalPinInfo{}
	var pins []api.Pin
	for _, id := range cids {
		pin, exists, err := c.state.Get(id.Cid)
		switch {
		case err != nil:
			return nil, err
		case exists && len(cids) > 1:
			if q.Pins.Selects(pin) {
				pins = append(pins, pin)
			}
			continue
		case !q.Pins.SelectsAll() && !(exists && q.Pins.Selects(pin)):
			continue
		}
		info, err := c.Status(ctx, id, q.Local)
		if err != nil {
			return nil, err
		}
		maps.DeleteFunc(info.PeerMap, func(_ string, short api.PinInfoShort) bool { return !short.Status.Match(q.Filter) })
		if len(info.PeerMap) > 0 {
			out[id.KeyString()] = info
		}
	}
	for _, info := range c.StatusOf(ctx, pins, q) {
		out[info.Cid.KeyString()] = info
	}
	return out, nil
}
