package asking

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/promise"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
)

const (
	shardBatch = 1024 // shards per round of status requests
	// shardRecoveries is the number of shards that one holder is asked to check at a time.
	shardRecoveries = 32
)

// shardSurvey asks the holders of shards, for one request. It does not ask a peer again that has failed to answer.
type shardSurvey struct {
	c      *Statuses
	skip   bool // the request is for holdings
	failed map[peer.ID]error
	ahead  map[shardVersion]api.GlobalPinInfo // see readAhead
}

type shardVersion struct {
	cid      api.Cid
	revision uint64
}

func (s *shardSurvey) needsShards(pin api.Pin) bool {
	return pin.Sharding != nil && pin.Mode != api.ModeDirect && !s.skip
}

// readAhead asks in one round about the shards of as many of pins as fill a batch, so that small pins do not take a
// round each. It returns the number of pins after which it should be called again.
func (s *shardSurvey) readAhead(ctx context.Context, pins []api.Pin) (n int) {
	var shards []api.Pin
	for ; n < len(pins) && len(shards) < shardBatch; n++ {
		if pin := pins[n]; len(pins) > 1 && s.needsShards(pin) && pin.Sharding.Shards > 0 && pin.Sharding.Shards < shardBatch {
			// withShards reads them again, and reports an error.
			_ = s.c.shardBatches(ctx, pin.Sharding.Layout, func(batch []api.Pin) { shards = append(shards, batch...) })
		}
	}
	s.ahead = make(map[shardVersion]api.GlobalPinInfo, len(shards))
	for batch := range slices.Chunk(shards, shardBatch) {
		for i, info := range s.ask(ctx, batch) {
			s.ahead[shardVersion{batch[i].Cid, batch[i].Revision}] = info
		}
	}
	return n
}

// withShards adds the state of a pin's shards to info, which must have the report of every holder.
func (s *shardSurvey) withShards(ctx context.Context, pin api.Pin, info api.GlobalPinInfo) api.GlobalPinInfo {
	if !s.needsShards(pin) {
		return info
	}
	shards := copies.NewShards(*pin.Sharding, info)
	shards.Minimum = s.c.minimumOfContent(pin)
	var err error
	if pin.Sharding.Erasure == "" {
		err = s.each(ctx, pin.Sharding.Layout, shards.Add)
	} else {
		statusOf := func(pins []api.Pin) []api.GlobalPinInfo { return s.statusOf(ctx, pins) }
		err = copies.EachStripe(ctx, s.c.state, pin.Sharding.Layout, statusOf, shards.AddStripe)
	}
	var nextFound uint64
	if next := pin.Sharding.Next; err == nil && next != nil {
		err = s.c.shardBatches(ctx, next.Layout, func(batch []api.Pin) { nextFound += uint64(len(batch)) })
	}
	if err == nil && shards.Missing() > 0 {
		if now, _ := s.c.pinOf(pin.Cid); now.Sharding == nil || now.Sharding.Layout != pin.Sharding.Layout {
			err = api.Errorf(api.CodeConflict, "the pin has just changed; ask again")
		}
	}
	if err != nil {
		return withUnknownShards(pin, info, err)
	}
	info = shards.Apply(info)
	if info.Sharding.NextFound = nextFound; pin.Mode.MaxDepth() >= 0 {
		info.Sharding = nil // the shards are for another namespace's claim
	}
	return info
}

// minimumOfContent returns the copies that the stripes of a pin must equal. A direct claim adds only holders of the root.
func (c *Statuses) minimumOfContent(pin api.Pin) (minimum int) {
	if pin.IsEverywhere() && c.wantsWholeEverywhere(pin.Cid) {
		return math.MaxInt
	}
	if code := pin.Sharding.Erasure; code == "" || pin.ReplicationFactorMin <= code.Copies() {
		return pin.ReplicationFactorMin
	}
	claims, _ := c.state.ClaimsOn(pin.Cid.Cid) // without them, the pin's minimum is the safe answer
	for _, claim := range claims {
		if claim.Options.Mode != api.ModeDirect {
			minimum = max(minimum, claim.Options.ReplicationFactorMin)
		}
	}
	return cmp.Or(minimum, pin.ReplicationFactorMin)
}

// wantsWholeEverywhere reports whether a claim on a sharded pin asks for more than its root on every peer.
func (c *Statuses) wantsWholeEverywhere(id api.Cid) bool {
	claims, _ := c.state.ClaimsOn(id.Cid) // a claim that records no form has that of the pin
	return promise.Derive(slices.DeleteFunc(claims, func(claim api.Claim) bool { return claim.Form == "" })).Everywhere
}

// withLocalShards is withShards for info that has only this peer's report. It gives the peer the status that it has
// among all holders, so that pinned has one meaning. Only a holder of the root asks other peers.
func (s *shardSurvey) withLocalShards(ctx context.Context, pin api.Pin, info api.GlobalPinInfo) api.GlobalPinInfo {
	if self := s.c.cfg.Self; s.needsShards(pin) && layout.Of(pin).DependsOnShards() && pin.AllocatedTo(self) {
		all := s.c.StatusOf(ctx, []api.Pin{pin}, api.StatusQuery{OmitRemote: true})[0]
		if own, member := all.PeerMap[self.String()]; member {
			info.PeerMap[self.String()], info.Sharding = own, all.Sharding
		}
	} else if own, listed := info.PeerMap[self.String()]; listed && s.needsShards(pin) {
		_ = s.c.shardBatches(ctx, pin.Sharding.Layout, func(shards []api.Pin) { // an error only leaves the count too low
			for _, shard := range shards {
				if shard.AllocatedTo(self) {
					own.Shards++
				}
			}
		})
		info.PeerMap[self.String()] = own
	}
	return info
}

// withUnknownShards returns a status that shows neither success nor failure, if that depends on the shards.
func withUnknownShards(pin api.Pin, info api.GlobalPinInfo, err error) api.GlobalPinInfo {
	info.PeerMap = maps.Clone(info.PeerMap)
	for _, holder := range copies.In(info).Holders() {
		if state := pin.Sharding.State; state != api.ShardsSplitting && !(state == api.ShardsJoining && holder.Finished()) {
			holder.Status, holder.Error = api.StatusClusterError, "cannot check the shards: "+err.Error()
			info.PeerMap[holder.Peer] = holder.PinInfoShort
		}
	}
	return info
}

// pollShards implements watch.Deps.WithShards.
func (c *Statuses) pollShards(ctx context.Context, updates []watch.Update) {
	survey := shardSurvey{c: c}
	for i, u := range updates {
		updates[i].Status = survey.withShards(ctx, u.Pin, u.Status)
	}
}

// each calls visit with the status of every shard of a layout.
func (s *shardSurvey) each(ctx context.Context, layout string, visit func(copies.Summary)) error {
	return s.c.shardBatches(ctx, layout, func(shards []api.Pin) {
		for i, info := range s.statusOf(ctx, shards) {
			visit(copies.Of(shards[i], info))
		}
	})
}

// statusOf returns the reports of the holders of each shard.
func (s *shardSurvey) statusOf(ctx context.Context, shards []api.Pin) (infos []api.GlobalPinInfo) {
	for _, shard := range shards {
		info, known := s.ahead[shardVersion{shard.Cid, shard.Revision}]
		if !known {
			return s.ask(ctx, shards)
		}
		infos = append(infos, info)
	}
	return infos
}

func (s *shardSurvey) ask(ctx context.Context, shards []api.Pin) (infos []api.GlobalPinInfo) {
	members, doubts := s.c.peers.Members(), s.c.peers.Doubts()
	reported := make([]map[string]api.PinInfo, len(members))
	s.callHolders(members, shards, func(i int, held []api.Pin) (err error) {
		ctx, cancel := context.WithTimeout(ctx, s.c.cfg.PeerTimeout)
		defer cancel()
		reported[i], err = s.c.fetchStatuses(ctx, members[i], held)
		return err
	})
	absent, keys := make([]api.PinInfoShort, len(members)), make([]string, len(members))
	for i, member := range members {
		absent[i], keys[i] = s.c.localView(member, api.StatusRemote, time.Time{}, ""), member.String()
	}
	for _, shard := range shards {
		info := shard.GlobalInfo()
		for i, member := range members {
			if shard.AllocatedTo(member) {
				info.PeerMap[keys[i]] = s.c.answerOf(member, shard, reported[i], s.failed[member], absent[i])
			}
		}
		peers.Mark(info, doubts)
		infos = append(infos, info)
	}
	return infos
}

// callHolders runs call in parallel, with the index of each member that holds some of the shards.
func (s *shardSurvey) callHolders(members []peer.ID, shards []api.Pin, call func(i int, held []api.Pin) error) {
	failed := make([]error, len(members))
	var wg sync.WaitGroup
	for i, member := range members {
		var held []api.Pin
		for _, shard := range shards {
			if shard.AllocatedTo(member) {
				held = append(held, shard)
			}
		}
		if len(held) > 0 && s.failed[member] == nil {
			wg.Go(func() { failed[i] = call(i, held) })
		}
	}
	wg.Wait()
	if s.failed == nil {
		s.failed = map[peer.ID]error{}
	}
	for i, err := range failed {
		if err != nil {
			s.failed[members[i]] = err
		}
	}
}

// shardBatches passes the shards of a layout to use, which must not keep the slice.
func (c *Statuses) shardBatches(ctx context.Context, layout string, use func([]api.Pin)) error {
	var batch []api.Pin
	for shard, err := range c.state.Shards(layout) {
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		if batch = append(batch, shard); len(batch) == shardBatch {
			use(batch)
			batch = batch[:0]
		}
	}
	if len(batch) > 0 {
		use(batch)
	}
	return nil
}

// recoverShards makes the holders of a pin's shards retry or verify them. The pin's status shows those that do not answer.
func (c *Statuses) recoverShards(ctx context.Context, id api.Cid, local bool) error {
	if c.state.ShardCount() == 0 {
		return nil
	}
	pin, _, err := c.state.Get(id.Cid)
	if err != nil || pin.Sharding == nil {
		return err
	}
	survey, members := shardSurvey{c: c}, []peer.ID{c.cfg.Self}
	if !local {
		members = c.peers.Members()
	}
	recoverBatch := func(shards []api.Pin) {
		survey.callHolders(members, shards, func(i int, held []api.Pin) error {
			for some := range slices.Chunk(held, shardRecoveries) {
				if err := c.recoverEach(ctx, members[i], some); err != nil {
					return err
				}
			}
			return nil
		})
	}
	for _, layout := range layoutsOf(pin) {
		err = cmp.Or(err, c.shardBatches(ctx, layout, recoverBatch))
	}
	return err
}

// layoutsOf returns the layout of a sharded pin, and the next one if it has one.
func layoutsOf(pin api.Pin) []string {
	return slices.Compact([]string{pin.Sharding.Layout, pin.Sharding.Target().Layout})
}

// recoverEach makes a member recover pins in parallel. It fails only if every call does.
func (c *Statuses) recoverEach(ctx context.Context, member peer.ID, pins []api.Pin) error {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.PeerTimeout)
	defer cancel()
	failed := make([]error, len(pins))
	var wg sync.WaitGroup
	for i, pin := range pins {
		wg.Go(func() { _, failed[i] = callPeer(ctx, c.peers, member, pin.Cid, c.local.LocalRecover, c.remote.Recover) })
	}
	if wg.Wait(); slices.Contains(failed, nil) {
		return nil
	}
	return failed[0]
}

// isShard reports whether id is a shard of some pin.
func (c *Statuses) isShard(id api.Cid) bool {
	if c.state.ShardCount() == 0 {
		return false
	}
	pin, _ := c.pinOf(id)
	return pin.IsShard()
}

// shardedPage is the number of CIDs that shardedAfter keeps from one pass over the sharded pins.
const shardedPage = 1 << 15

// shardedAfter yields the CIDs of the sharded pins in order.
func (c *Statuses) shardedAfter(after api.Cid) iter.Seq2[api.Cid, error] {
	lowest := func(page []api.Cid) []api.Cid {
		slices.SortFunc(page, func(a, b api.Cid) int { return cmp.Compare(a.KeyString(), b.KeyString()) })
		return page[:min(len(page), shardedPage)]
	}
	return func(yield func(api.Cid, error) bool) {
		for more := true; more; {
			var page []api.Cid
			for pin, err := range c.state.ShardedPins() {
				if err != nil {
					yield(api.Cid{}, err)
					return
				}
				if pin.Cid.KeyString() <= after.KeyString() {
					continue
				}
				if page = append(page, pin.Cid); len(page) == 2*shardedPage {
					page = lowest(page)
				}
			}
			more = len(page) >= shardedPage
			for _, after = range lowest(page) {
				if !yield(after, nil) {
					return
				}
			}
		}
	}
}
