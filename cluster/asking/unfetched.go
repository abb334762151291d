package asking

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

const (
	voteInterval = 2 * time.Second // between checks whether this peer is a voter
	// unfetchedMax limits the pins recorded for one peer. It is assumed to have blocks of the remaining pins.
	unfetchedMax = 20_000
)

// WatchUnfetched records, until ctx is cancelled, the pins for which each peer found no block at
// all. If a peer dies, this shows that it held no copy of those pins. Every voter does so, because
// the peer that dies may be the leader. See docs/internals/decisions/repair.md.
func (c *Statuses) WatchUnfetched(ctx context.Context) {
	var stop func() // nil unless this peer is a voter
	worker.Every(ctx, voteInterval, func(context.Context) error {
		votes, members, held := c.peers.Votes(), c.peers.Members(), c.state.Stats().Peers
		if votes && stop == nil {
			sets := &unfetchedSets{Statuses: c, last: map[peer.ID]peers.Unfetched{}, next: map[peer.ID]peers.Unfetched{}}
			stop = c.watcher.OnStalled(sets.update)
		} else if !votes && stop != nil {
			stop()
			stop = nil
		}
		c.peers.ForgetUnfetched(func(id peer.ID) bool { return !votes || held[id] == 0 && !slices.Contains(members, id) })
		return nil
	})
	if stop != nil {
		stop()
	}
}

// unfetchedSets has, for each peer, the pins without blocks of the last complete pass and of the current one.
type unfetchedSets struct {
	*Statuses
	last, next map[peer.ID]peers.Unfetched
}

func (s *unfetchedSets) update(news watch.Stalled) {
	if news.First {
		s.next[news.Holder] = peers.Unfetched{}
	}
	last, next := s.last[news.Holder], s.next[news.Holder]
	for _, info := range news.Pins {
		if info.Reason != api.ReasonNoProviders || info.Blocks > 0 || len(next) == unfetchedMax {
			continue
		}
		if pin, exists := s.pinOf(info.Cid); exists && pin.Revision <= news.Settled {
			next.Add(pin)
		}
	}
	switch {
	case news.Stale:
		last = nil
	case news.Last:
		last = next
		delete(s.next, news.Holder)
	case len(news.Resumed) > 0:
		last = maps.Clone(last) // others are reading it
	}
	for _, c := range news.Resumed {
		delete(last, c.KeyString())
		delete(next, c.KeyString())
	}
	s.last[news.Holder] = last
	s.peers.SetUnfetched(news.Holder, last)
}
