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
			infos, err := c.statusOfViews(ctx, pins, q)
			if err != nil {
				yield(api.GlobalPinInfo{}, err)
				return false
			}
			for _, info := range infos {
				left--
				if !yield(info, nil) || left == 0 {
					return false
				}
			}
			return true
		}
		var batch []api.Pin
		bytes := 0
		for pin, err := range c.state.Select(ctx, filter) {
			if err = cmp.Or(err, ctx.Err()); err != nil {
				yield(api.GlobalPinInfo{}, err)
				return
			}
			if batch, bytes = append(batch, pin), bytes+variableMemory(&pin); len(batch) >= size() || bytes > batchBytes {
				if !emit(batch) {
					return
				}
				clear(batch)
				batch, bytes = batch[:0], 0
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
		all.Filter, all.Limit, all.OmitRemote = api.StatusUndefined, 0, !q.Shows(api.StatusRemote)
		for info, err := range c.StatusAll(ctx, all) {
			if err != nil {
				yield(api.GlobalPinInfo{}, err)
				return
			}
			shown := q
			if c.isStuck(q.Pins.Namespace, info) {
				shown.Filter |= unfinished | api.StatusClusterError | api.StatusPinned
				addRemovedHolders(info)
			}
			if !keepMatching(info, shown) {
				continue
			}
			if sent++; !yield(info, nil) || sent == q.Limit {
				return
			}
		}
	}
}

// keepMatching removes the statuses that q does not show, and reports whether the pin is still listed.
func keepMatching(info api.GlobalPinInfo, q api.StatusQuery) bool {
	maps.DeleteFunc(info.PeerMap, func(_ string, short api.PinInfoShort) bool { return !q.Shows(short.Status) })
	return isListed(info, q)
}

// isListed reports whether q lists a pin, given the statuses that it shows. Without a filter it also
// lists one that has none, such as a pin whose holders were all removed.
func isListed(info api.GlobalPinInfo, q api.StatusQuery) bool {
	return len(info.PeerMap) > 0 || q.Filter == api.StatusUndefined
}

// isStuck reports whether the namespace pins the CID, no holder has a complete copy, and none can fetch
// one.
func (c *Statuses) isStuck(namespace string, info api.GlobalPinInfo) bool {
	if !info.Stuck(c.peers.Now()) {
		return false
	}
	_, exists, err := pinIn(c.state, namespace, info.Cid.Cid)
	return exists && err == nil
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
// streams in constant memory. If q.Pins names a namespace, the statuses are those of its views.
func (c *Statuses) StatusAll(ctx context.Context, q api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error] {
	if q.Filter&api.StatusStuck != 0 {
		return c.statusStuck(ctx, q)
	}
	if len(q.Cids) > 0 {
		return c.statusEach(ctx, q)
	}
	if !q.Pins.SelectsAll() || !c.hasMostPins(ctx, q.Pins.Namespace) {
		return c.statusSelected(ctx, q)
	}
	if q.Filter&api.StatusPinned != 0 && !c.hasAllPins(ctx, q.Pins.Namespace) {
		return c.statusSelected(ctx, q) // the peers would omit a complete claim whose shared pin is incomplete
	}
	return c.statusMerged(ctx, q)
}

// statusMerged streams the statuses of all pins, or those of the default namespace, by merging the
// peers' sorted listings.
func (c *Statuses) statusMerged(ctx context.Context, q api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error] {
	return func(yield func(api.GlobalPinInfo, error) bool) {
		c.agreement.CatchUp(ctx)
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		m := c.newMerge(ctx, q)
		defer m.stop()
		doubts, removed := c.peers.Doubts(), c.listsRemoved(ctx, q.Pins.Namespace)
		for sent := 0; q.Limit == 0 || sent < q.Limit; {
			info, ok, err := m.next(ctx)
			if ok && isScoped(q.Pins.Namespace) {
				info, err = c.inDefault(info, q, removed)
			}
			if err != nil {
				yield(api.GlobalPinInfo{}, err)
				return
			}
			if !ok {
				return
			}
			if !info.Cid.Defined() || hides(q.Pins.Namespace, info.Namespace) || !isListed(info, q) {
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
		var held heldPins
		defer held.Release(ctx)
		for cids := range slices.Chunk(q.Cids, statusBatch) {
			infos, err := c.statusOfEach(ctx, cids, q, &held)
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
func (c *Statuses) statusOfEach(ctx context.Context, cids []api.Cid, q api.StatusQuery, held *heldPins) (map[string]api.GlobalPinInfo, error) {
	out := map[string]api.GlobalPinInfo{}
	status := func(ctx context.Context, id api.Cid, _ bool) (api.GlobalPinInfo, error) {
		return c.callHolders(ctx, id, q, c.local.LocalStatus, c.remote.Status)
	}
	var pins []api.Pin
	bytes := 0
	for _, id := range cids {
		pin, exists, err := pinIn(c.state, q.Pins.Namespace, id.Cid)
		if bytes += variableMemory(&pin); err == nil {
			err = held.hold(ctx, bytes)
		}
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
		info, err := c.callHoldersIn(ctx, q.Pins.Namespace, id, q.Local, status)
		if err != nil {
			return nil, err
		}
		if keepMatching(info, q) {
			out[id.KeyString()] = info
		}
	}
	infos, err := c.statusOfViews(ctx, pins, q)
	for _, info := range infos {
		out[info.Cid.KeyString()] = info
	}
	return out, err
}
