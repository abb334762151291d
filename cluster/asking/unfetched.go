package asking

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	unfetchedInterval = 2 * time.Second
	// unfetchedMax limits the statuses read from one peer. The peer is assumed to have blocks of the
	// remaining pins.
	unfetchedMax = 20_000
	// unfetchedIdleFactor is the delay between polls of a peer, as a multiple of the last poll's duration.
	unfetchedIdleFactor = 5
	// unfetchedStale is how long a peer's last list of pins without blocks is trusted while the peer is
	// up and polls fail.
	unfetchedStale = 15 * time.Second
)

// poll holds when a peer last answered and when to poll it next.
type poll struct{ answered, next time.Time }

// WatchUnfetched records, until ctx is cancelled, the pins for which each peer found no block at
// all. If a peer dies, this shows that it held no copy of those pins. Every voter polls, because
// the peer that dies may be the leader. See docs/internals/decisions/repair.md.
func (c *Statuses) WatchUnfetched(ctx context.Context) {
	polls := map[peer.ID]*poll{}
	settled := uint64(0) // the pinset's log index one round ago
	backoff.Every(ctx, unfetchedInterval, func() {
		applied := c.state.Applied()
		if !c.peers.Votes() {
			c.peers.ForgetUnfetched(func(peer.ID) bool { return true })
			polls, settled = nil, applied
			return
		}
		members, held := c.peers.Members(), c.state.Stats().Peers
		c.peers.ForgetUnfetched(func(id peer.ID) bool { return held[id] == 0 && !slices.Contains(members, id) })
		before := polls
		polls = map[peer.ID]*poll{}
		var wg sync.WaitGroup
		for _, member := range members {
			p := before[member]
			if p == nil {
				p = &poll{}
			}
			if polls[member] = p; !time.Now().Before(p.next) {
				wg.Go(func() { c.pollUnfetched(ctx, member, p, settled) })
			}
		}
		wg.Wait()
		settled = applied
	})
}

func (c *Statuses) pollUnfetched(ctx context.Context, member peer.ID, p *poll, settled uint64) {
	view, _ := c.peers.View(member)
	if view.State.Lost() {
		return
	}
	up, begun := view.State == api.PeerUp, time.Now()
	if report := view.Report; up && report.PinsKnown != nil && report.Held != nil && *report.PinsKnown <= report.Held.All().Pins {
		c.peers.SetUnfetched(member, nil) // all of its pins are complete
		return
	}
	pins, err := c.unfetchedAt(ctx, member, settled)
	switch {
	case err == nil:
		c.peers.SetUnfetched(member, pins)
		p.answered, p.next = begun, time.Now().Add(unfetchedIdleFactor*time.Since(begun))
	case up && begun.Sub(p.answered) > unfetchedStale:
		c.peers.SetUnfetched(member, nil)
	}
}

// unfetchedAt returns the pins for which a peer found no block. It omits pins changed after index
// settled, because the peer's status may predate the change.
func (c *Statuses) unfetchedAt(ctx context.Context, member peer.ID, settled uint64) (peers.Unfetched, error) {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.PeerTimeout)
	defer cancel()
	pins := peers.Unfetched{}
	q := api.StatusQuery{Filter: api.StatusPinning | api.StatusPinError, Limit: unfetchedMax, SignedOnce: true}
	for info, err := range c.StatusesAt(ctx, member, q) {
		if err != nil {
			return nil, err
		}
		if info.Reason != api.ReasonNoProviders || info.Blocks > 0 {
			continue
		}
		if pin, exists := c.pinOf(info.Cid); exists && pin.Revision <= settled {
			pins.Add(pin)
		}
	}
	return pins, nil
}
