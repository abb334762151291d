package asking

import (
	"context"
	"iter"
	"maps"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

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
			if err == nil {
				err = ctx.Err()
			}
			if err != nil {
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

// StatusOf fetches the statuses of pins from all peers in parallel, under one deadline. Statuses
// that q.Filter does not select are omitted.
func (c *Statuses) StatusOf(ctx context.Context, pins []api.Pin, q api.StatusQuery) []api.GlobalPinInfo {
	if len(pins) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.PeerTimeout)
	defer cancel()
	members := []peer.ID{c.cfg.Self}
	if !q.Local {
		members = c.peers.Members()
	}
	reported := make([]map[string]api.PinInfo, len(members))
	failed := make([]error, len(members))
	var wg sync.WaitGroup
	for i, member := range members {
		wg.Go(func() { reported[i], failed[i] = c.fetchStatuses(ctx, member, pins) })
	}
	wg.Wait()
	// Look up each member's name and addresses once, not per pin.
	remote := make([]api.PinInfoShort, len(members))
	for i, member := range members {
		remote[i] = c.localView(member, api.StatusRemote, time.Time{}, "")
	}
	out, doubts := make([]api.GlobalPinInfo, 0, len(pins)), c.peers.Doubts()
	for _, pin := range pins {
		global := pin.GlobalInfo()
		for i, member := range members {
			short := api.PinInfoShort{}
			info, known := reported[i][pin.Cid.KeyString()]
			switch {
			case known:
				short = c.adjustForLag(member, pin, info)
			case !pin.AllocatedTo(member):
				short = remote[i]
				short.Timestamp = pin.Timestamp
			case failed[i] != nil:
				short = remote[i]
				short.Status, short.Timestamp, short.Error = api.StatusClusterError, time.Now(), failed[i].Error()
			default: // committed, but not yet seen by the peer's tracker
				short = remote[i]
				short.Status, short.Timestamp = api.StatusPinQueued, pin.Timestamp
			}
			global.PeerMap[member.String()] = short
		}
		maps.DeleteFunc(global.PeerMap, func(_ string, short api.PinInfoShort) bool { return !short.Status.Match(q.Filter) })
		if peers.Mark(global, doubts); len(global.PeerMap) > 0 {
			out = append(out, global)
		}
	}
	return out
}

// fetchStatuses returns one peer's statuses for pins, keyed by Cid.KeyString. On error it also
// returns those received so far.
func (c *Statuses) fetchStatuses(ctx context.Context, member peer.ID, pins []api.Pin) (map[string]api.PinInfo, error) {
	query := api.StatusQuery{SignedOnce: true}
	for _, pin := range pins {
		query.Cids = append(query.Cids, pin.Cid)
	}
	out, identity := map[string]api.PinInfo{}, peerIdentity{}
	collect := func(items iter.Seq2[api.PinInfo, error]) error {
		for info, err := range items {
			if err != nil {
				return err
			}
			identity.restore(&info.PinInfoShort)
			out[info.Cid.KeyString()] = info
		}
		return nil
	}
	if member == c.cfg.Self {
		return out, collect(c.local.LocalStatusAll(ctx, query))
	}
	err := c.peers.Ask(ctx, member, func() error { return collect(c.remote.StatusAll(ctx, member, query)) })
	return out, err
}

// StatusesAt streams one peer's statuses, ordered by CID bytes.
func (c *Statuses) StatusesAt(ctx context.Context, member peer.ID, q api.StatusQuery) iter.Seq2[api.PinInfo, error] {
	if member == c.cfg.Self {
		return c.local.LocalStatusAll(ctx, q)
	}
	if err := c.peers.Reachable(member); err != nil {
		return func(yield func(api.PinInfo, error) bool) { yield(api.PinInfo{}, err) }
	}
	return c.remote.StatusAll(ctx, member, q)
}
